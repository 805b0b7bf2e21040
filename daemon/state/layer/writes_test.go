package layer

import "testing"

func TestWrites_CopiesALargeBatchAboutOnce(t *testing.T) {
	t.Parallel()
	value := make([]byte, 16<<10)
	var w Writes
	copied := 0
	for range 500 {
		before := w
		w = w.With(Set, []byte("key"), value)
		if cap(w) != cap(before) {
			copied += len(before)
		}
	}
	if copied > 2*len(w) {
		t.Errorf("a batch of %d bytes has copied %d while it grew, want at most twice its size", len(w), copied)
	}
}
