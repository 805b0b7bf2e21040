package shapes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file is a reference implementation, based on the manual and sharing no code with the daemon. It only
// supports the values that the shapes use: integers, booleans, and strings that contain no escapes and are
// not timestamps.

// value is a scalar attribute value.
type value struct {
	rank   int // ascending type order: numbers, strings, booleans
	number int
	text   string // as it appears in a filter or facet
}

const (
	rankNumber = iota
	rankText
	rankBool
)

func (v value) compare(other value) int {
	return cmp.Or(cmp.Compare(v.rank, other.rank), cmp.Compare(v.number, other.number), strings.Compare(v.text, other.text))
}

// valuesAt returns the distinct scalars at a path, in ascending order.
func valuesAt(node any, path string) []value {
	values := appendValues(nil, node, strings.Split(path, "."))
	slices.SortFunc(values, value.compare)
	return slices.Compact(values)
}

func appendValues(values []value, node any, path []string) []value {
	switch node := node.(type) {
	case nil:
		return values
	case []any:
		for _, element := range node {
			values = appendValues(values, element, path)
		}
		return values
	case object:
		if len(path) == 0 {
			return values
		}
		return appendValues(values, node[path[0]], path[1:])
	}
	if len(path) > 0 {
		return values
	}

	v := value{rank: rankText, text: fmt.Sprint(node)}
	if number, err := strconv.Atoi(v.text); err == nil {
		v.rank = rankNumber
		v.number = number
	} else if _, isBool := node.(bool); isBool {
		v.rank = rankBool
	}
	return append(values, v)
}

// row holds the parts of an item that the queries use.
type row struct {
	id     string
	price  int
	batch  int
	values []value // the values at Shape.Path
}

// table holds a row for each existing item, keyed by id.
type table map[string]row

// where returns the rows that satisfy a condition, by ascending id.
func (t table) where(holds func(row) bool) (rows []row) {
	for _, id := range slices.Sorted(maps.Keys(t)) {
		if holds(t[id]) {
			rows = append(rows, t[id])
		}
	}
	return rows
}

func anyRow(row) bool { return true }

// middle returns a number or string close to the median value.
func (t table) middle() value {
	var lowest []value
	for _, r := range t {
		if len(r.values) > 0 && r.values[0].rank != rankBool {
			lowest = append(lowest, r.values[0])
		}
	}
	slices.SortFunc(lowest, value.compare)
	return lowest[len(lowest)/2]
}

// atMost reports whether the row has a value that satisfies the condition <=bound.
func (r row) atMost(bound value) bool {
	return slices.ContainsFunc(r.values, func(v value) bool {
		if bound.rank == rankNumber {
			return v.rank == rankNumber && v.number <= bound.number
		}
		return v.rank != rankBool && v.text <= bound.text
	})
}

// order returns a negative number if a comes before b.
type order = func(a, b value) int

// reversed is the descending order before 0.5.0: the exact reverse of ascending.
func reversed(a, b value) int { return b.compare(a) }

// highestFirst is like reversed, but sorts numbers before all other values.
func highestFirst(a, b value) int {
	return cmp.Or(cmp.Compare(min(a.rank, rankText), min(b.rank, rankText)), reversed(a, b))
}

// sortByValue stably sorts rows by whichever of their values comes first under by. Rows with no values come
// last.
func sortByValue(rows []row, by order) {
	slices.SortStableFunc(rows, func(a, b row) int {
		if len(a.values) == 0 || len(b.values) == 0 {
			return cmp.Compare(min(len(b.values), 1), min(len(a.values), 1))
		}
		return by(slices.MinFunc(a.values, by), slices.MinFunc(b.values, by))
	})
}

// facet returns the counts of the most frequent values. It leaves out values of more than longest bytes.
func facet(rows []row, limit, longest int) map[string]int {
	counts := map[string]int{}
	for _, r := range rows {
		for _, v := range r.values {
			if len(v.text) <= longest {
				counts[v.text]++
			}
		}
	}

	texts := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), strings.Compare(a, b))
	})
	for _, rare := range texts[min(limit, len(texts)):] {
		delete(counts, rare)
	}
	return counts
}

// span is an attribute's numeric range.
type span struct{ Min, Max float64 }

// spanOf returns the range of the numeric values in rows, or the zero span if there are none.
func spanOf(rows []row) span {
	var numbers []int
	for _, r := range rows {
		for _, v := range r.values {
			if v.rank == rankNumber {
				numbers = append(numbers, v.number)
			}
		}
	}
	if len(numbers) == 0 {
		return span{}
	}
	return span{float64(slices.Min(numbers)), float64(slices.Max(numbers))}
}
