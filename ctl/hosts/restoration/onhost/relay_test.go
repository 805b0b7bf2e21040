package onhost

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/tidaldb/tidal/ctl/hosts/restoration"
)

func TestPieces_CarryAStoreAtAnyLimit(t *testing.T) {
	files := fstest.MapFS{"a/b": {Data: []byte("12345")}, "a.b": {Data: []byte("67")}, "c": {Data: []byte("890")}}
	from := t.TempDir()
	if err := os.CopyFS(from, files); err != nil {
		t.Fatal(err)
	}

	for _, limit := range []int64{2, 3, 100} {
		to := t.TempDir()
		var next restoration.Position
		for {
			pieces, err := readPieces(t.Context(), from, next, limit)
			if err == nil {
				err = writePieces(t.Context(), to, pieces)
			}
			if err != nil {
				t.Fatal(err)
			}
			if len(pieces) == 0 {
				break
			}
			next = pieces[len(pieces)-1].End()
		}

		for name, file := range files {
			if got, err := os.ReadFile(filepath.Join(to, name)); string(got) != string(file.Data) {
				t.Errorf("limit %d: %s has %q, want %q: %v", limit, name, got, file.Data, err)
			}
		}
	}
}
