package state

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/state/layer"
)

// Iter iterates over keys in order. The methods that move it report whether it is now at a key; if not,
// Error distinguishes the end from a failure. It is owned by one goroutine.
type Iter struct {
	it  *merged // nil if the iterator is closed or could not be created
	err error

	turn *budget.Turn // the view's turn
}

// First moves to the first key.
func (i *Iter) First() bool { return i.movable() && i.it.seek(nil, layer.Forward) }

// Last moves to the last key.
func (i *Iter) Last() bool { return i.movable() && i.it.seek(nil, layer.Backward) }

// Next moves to the key after this one.
func (i *Iter) Next() bool { return i.movable() && i.it.step(layer.Forward) }

// Prev moves to the key before this one.
func (i *Iter) Prev() bool { return i.movable() && i.it.step(layer.Backward) }

// SeekGE moves to the first key at or after key.
func (i *Iter) SeekGE(key []byte) bool { return i.movable() && i.it.seek(key, layer.Forward) }

// SeekLT moves to the last key before key.
func (i *Iter) SeekLT(key []byte) bool {
	return i.movable() && len(key) > 0 && i.it.seek(key, layer.Backward)
}

// Get returns the value under key, valid until the iterator moves; ok is false if the key does not exist. For
// nearby keys, especially in ascending order, it is several times faster than View.Get. Do not call Next or
// Prev after it.
func (i *Iter) Get(key []byte) (value []byte, ok bool, err error) {
	ok = i.movable() && i.it.find(key)
	if ok {
		value = i.Value()
	}
	if err := i.Error(); err != nil {
		return nil, false, fmt.Errorf("get key %x: %w", key, err)
	}
	return value, ok, nil
}

// Key returns the current key, valid until the iterator moves.
func (i *Iter) Key() []byte { return i.it.key }

// Value returns the current value, valid until the iterator moves. nil means that it cannot be read;
// Error then returns the reason.
func (i *Iter) Value() []byte {
	m := i.it
	if m.known == layer.Replaced || !m.onDisk {
		return m.value
	}
	stored, err := m.disk.ValueAndErr()
	if err != nil {
		i.err = errors.Join(i.err, err)
		return nil
	}
	if m.known == layer.Unchanged {
		return stored
	}
	m.value, m.known = slices.Concat(stored, m.value), layer.Replaced
	return m.value
}

// Error returns the first error so far.
func (i *Iter) Error() error {
	if i.it == nil {
		return i.err
	}
	return errors.Join(i.err, i.it.disk.Error())
}

// Close releases the iterator and returns Error. A second Close returns the same.
func (i *Iter) Close() error {
	if i.it != nil {
		i.err = errors.Join(i.err, i.it.disk.Close())
		i.it = nil
	}
	return i.err
}

// merged is a merging iterator over Pebble and the in-memory layers above it.
type merged struct {
	disk         diskIter
	layers       layer.Stack
	cursor       layer.Cursor
	lower, upper []byte

	direction layer.Direction
	diskValid bool

	key              []byte // the current key, or nil
	onDisk, inLayers bool   // which of disk and cursor are at that key
	known            layer.Result
	value            []byte // the part of the value that is in the layers
}

// seek positions the iterator as layer.Cursor.Seek does, and reports whether it is at a key.
func (m *merged) seek(key []byte, d layer.Direction) bool {
	m.direction = d
	m.cursor.Seek(key, d)
	m.seekDisk(key)
	return m.settle()
}

func (m *merged) seekDisk(key []byte) {
	switch {
	case m.direction == layer.Forward && key == nil:
		m.diskValid = m.disk.First()
	case m.direction == layer.Forward:
		m.diskValid = m.disk.SeekGE(key)
	case key == nil:
		m.diskValid = m.disk.Last()
	default:
		m.diskValid = m.disk.SeekLT(key)
	}
}

func (m *merged) step(d layer.Direction) bool {
	if d != m.direction {
		from := bytes.Clone(m.key)
		if from != nil && d == layer.Forward {
			from = append(from, 0)
		}
		return m.seek(from, d)
	}
	if m.key == nil {
		return false
	}
	m.pass()
	return m.settle()
}

// pass moves both sources past the current key.
func (m *merged) pass() {
	if m.inLayers {
		m.cursor.Step()
	}
	if m.onDisk && m.direction == layer.Forward {
		m.diskValid = m.disk.Next()
	} else if m.onDisk {
		m.diskValid = m.disk.Prev()
	}
}

// settle advances from the sources' current positions to the first key that is not deleted.
func (m *merged) settle() bool {
	for {
		m.key = m.cursor.Key()
		if !m.diskValid && (m.key == nil || m.disk.Error() != nil) {
			m.key = nil
			return false
		}
		m.onDisk, m.inLayers = m.diskValid, m.key != nil
		if m.onDisk && m.inLayers {
			order := bytes.Compare(m.disk.Key(), m.key) * int(m.direction)
			m.onDisk, m.inLayers = order <= 0, order >= 0
		}
		if m.inLayers {
			m.value, m.known = m.layers.Get(m.key)
			if m.exists() {
				return true
			}
			m.pass()
			continue
		}
		m.key, m.known = m.disk.Key(), layer.Unchanged
		switch deleted := m.layers.Covering(m.key); {
		case deleted == nil:
			return true
		case m.direction == layer.Forward:
			m.seekDisk(deleted.Upper)
		default:
			m.seekDisk(deleted.Lower)
		}
	}
}

// find does a point lookup, which avoids sorting the layers. It makes key the current key, and reports
// whether it exists.
func (m *merged) find(key []byte) bool {
	if !layer.Within(key, m.lower, m.upper) {
		return false
	}
	m.key = key
	m.value, m.known = m.layers.Get(key)
	m.onDisk = needsDisk(m.known) && m.disk.SeekPrefixGE(key) // The prefix of a key is the whole key.
	return m.exists()
}

func (m *merged) exists() bool {
	return m.known != layer.Deleted && (m.known != layer.Unchanged || m.onDisk)
}

// needsDisk reports whether the value of a key depends on what is below the layers.
func needsDisk(r layer.Result) bool { return r == layer.Unchanged || r == layer.Appended }
