package entity

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestVoid_HasWhatWasAdded(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.SliceOf(rapid.Bool()).Draw(t, "void")
		var v Void
		for n, void := range numbers {
			if void {
				v.Add(uint64(n), 1)
			}
		}
		got, err := DecodeVoid(v.Append(nil))
		if err != nil || !slices.Equal(got, v) {
			t.Fatalf("decoded %v, %v, want %v", got, err, v)
		}
		for n, void := range append(numbers, false) {
			if got.Has(uint64(n)) != void {
				t.Fatalf("%v has %d: %t, want %t", got, n, !void, void)
			}
		}
	})
}

func TestDecodeVoid_Refuses(t *testing.T) {
	t.Parallel()
	for _, b := range [][]byte{nil, {2}, {1, 0}, {1, 0, 0}, {1, 0, 1, 0, 1}, {1, 1, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1}} {
		if v, err := DecodeVoid(b); err == nil {
			t.Errorf("%x: %v, want an error", b, v)
		}
	}
	if _, err := DecodeVoidSpan([]byte{1}); err == nil {
		t.Error("a short span was accepted")
	}
}
