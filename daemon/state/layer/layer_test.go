package layer

import (
	"fmt"
	"slices"
	"testing"
)

// Package state compares layers with a map, together with the disk below them.

func TestNet_HasEachKeyOnce(t *testing.T) {
	t.Parallel()
	var w Writes
	for _, x := range []struct {
		op         Op
		key, value string
	}{
		{Set, "row", "1"}, {Delete, "rank0", ""}, {Insert, "rank1", ""}, {Append, "history", "a"}, {Set, "old", "x"},
		{Set, "row", "2"}, {Delete, "rank1", ""}, {Insert, "rank2", ""}, {Append, "history", "b"}, {DeleteRange, "o", "p"},
	} {
		w = w.With(x.op, []byte(x.key), []byte(x.value))
	}
	l := New()
	l.Write(w)
	var got []string
	for x := range l.Net() {
		got = append(got, fmt.Sprintf("%s %s %s", [...]string{"set", "append", "delete", "delete range"}[x.Op], x.Key, x.Value))
	}
	if want := []string{"delete range o p", "append history ab", "delete rank0 ", "set rank2 ", "set row 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCursor_ForgetsKeysThatNobodyCanSee(t *testing.T) {
	t.Parallel()
	l := New()
	key := func(i int) []byte { return fmt.Appendf(nil, "k%04d", i) }
	l.Write(Writes{}.With(Insert, key(0), nil))
	for i := range 5000 {
		l.Write(Writes{}.With(Delete, key(i), nil).With(Insert, key(i+1), nil))
		s, passed := Stack{l.Version()}, 0
		c := s.Cursor(nil, nil, s)
		for c.Seek(nil, Forward); c.Key() != nil; c.Step() {
			passed++
		}
		if passed != 1 {
			t.Fatalf("after %d moves of one key, the cursor passes %d", i+1, passed)
		}
	}
}
