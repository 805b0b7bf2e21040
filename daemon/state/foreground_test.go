package state

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// removals records the names that are removed.
type removals struct {
	vfs.FS
	names []string
}

func (r *removals) Remove(name string) error {
	r.names = append(r.names, name)
	return nil
}

// Whether a name after the last table is recorded yet depends on Pebble's goroutine, so it must not affect the removals.
func TestObsolete_RemovesUpToTheLastTable(t *testing.T) {
	t.Parallel()
	var o obsolete
	for _, step := range []struct{ noted, want []string }{
		{[]string{"MANIFEST-1"}, nil},
		{[]string{"3.sst", "2.sst", "4.log"}, []string{"2.sst", "3.sst", "MANIFEST-1"}},
		{nil, nil},
		{[]string{"5.sst"}, []string{"4.log", "5.sst"}},
	} {
		for _, name := range step.noted {
			o.note(name)
		}
		var fs removals
		o.remove(&fs)
		if !slices.Equal(fs.names, step.want) {
			t.Errorf("after %q were noted, %q were removed, want %q", step.noted, fs.names, step.want)
		}
	}
}
