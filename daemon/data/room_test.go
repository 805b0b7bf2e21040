package data_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/data"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/ops/opstest"
	"github.com/tidaldb/tidal/daemon/space"
)

// On a disk that is almost full, the size of the items decides how many of them one write may delete.
func TestWrite_RefusesDeletionsThatDoNotFit(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a"), "a")
	m.Activate(t, ident.CapSearch)
	d := data.New(data.Options{
		Member: m, Replica: func() (data.Replica, error) { return m.Open() },
		Disk: func() space.Disk { return space.Disk{TotalBytes: 64 << 20, FreeBytes: 3 << 20} },
	})
	stored := func(name string, words int) (deletions []command.Record) {
		var text strings.Builder
		for n := range words {
			fmt.Fprintf(&text, "w%d ", n)
		}
		for n := range 40 {
			id := fmt.Sprint(name, n)
			if _, err := d.Write(t.Context(), write(command.Item{ID: id, Attrs: fmt.Appendf(nil, `{"body":%q}`, text.String())})); err != nil {
				t.Fatal(err)
			}
			deletions = append(deletions, command.Delete{ID: id})
		}
		return deletions
	}
	small, large := stored("small", 5), stored("large", 2500)
	_, err := d.Write(t.Context(), write(large...))
	if refusal, ok := errors.AsType[*space.FullError](err); !ok || !refusal.TooMany {
		t.Errorf("all large items: %v, want a refusal", err)
	}
	stream, taken := d.Deletions(), 0
	var part command.Builder
	for ; taken < len(large) && !stream.Enough(); taken++ {
		part.Add(large[taken])
		if err := stream.Add(t.Context(), part.Last()); err != nil {
			t.Fatal(err)
		}
	}
	for name, deletions := range map[string][]command.Record{"all small items": small, "a part of a stream": large[:taken]} {
		if _, err := d.Write(t.Context(), write(deletions...)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
