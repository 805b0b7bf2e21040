package columns

import "slices"

const (
	fan       = 64        // elements of a leaf, and leaves of a branch
	perBranch = fan * fan // elements
)

// array holds a value for each item number. Its versions share the parts that they have in common, so a change copies only
// one leaf and one branch. Ranges of numbers that were never set take no memory. The zero array has only zero values.
type array[T comparable] struct {
	branches []*branch[T]
	leaves   int
}

type branch[T comparable] [fan]*[fan]T

func (a *array[T]) leaf(n uint32) *[fan]T {
	if i := int(n / perBranch); i < len(a.branches) && a.branches[i] != nil {
		return a.branches[i][n/fan%fan]
	}
	return nil
}

func (a *array[T]) get(n uint32) (value T) {
	if leaf := a.leaf(n); leaf != nil {
		value = leaf[n%fan]
	}
	return value
}

// set changes a, which must have begun as a copy of from, and leaves from as it is.
func (a *array[T]) set(from *array[T], n uint32, value T) {
	if a.get(n) == value {
		return
	}
	i := int(n / perBranch)
	if len(from.branches) > 0 && &a.branches[0] == &from.branches[0] {
		a.branches = slices.Clone(a.branches)
	}
	for len(a.branches) <= i {
		a.branches = append(a.branches, nil)
	}
	b := a.branches[i]
	if b == nil {
		b = new(branch[T])
	} else if i < len(from.branches) && b == from.branches[i] {
		b = new(*b)
	}
	leaf := b[n/fan%fan]
	if leaf == nil {
		leaf = new([fan]T)
		a.leaves++
	} else if leaf == from.leaf(n) {
		leaf = new(*leaf)
	}
	a.branches[i], b[n/fan%fan], leaf[n%fan] = b, leaf, value
}

// bytes returns the memory of a, given that of one element.
func (a *array[T]) bytes(element int) int64 {
	return int64(a.leaves)*fan*int64(element) + int64(len(a.branches))*(fan+1)*8
}
