package datadir

import (
	"encoding/hex"
	"os"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

func example() Reseed {
	return Reseed{
		Reason: "log_write", Since: 1_760_000_000_000, Term: 7, Obsolete: Generation{Log: 2, State: 3}, Keep: true,
		Last: ident.EntryID{Term: 6, Index: 220}, Detail: "sync: input/output error",
	}
}

func TestReseed_Golden(t *testing.T) {
	t.Parallel()
	golden(t, "reseed-v2.hex", hex.EncodeToString(example().encode())+"\n")
	for version, want := range map[string]Reseed{"v1": func() Reseed {
		r := example()
		r.Last, r.Detail = ident.EntryID{}, ""
		return r
	}(), "v2": example()} {
		text, err := os.ReadFile("testdata/reseed-" + version + ".hex")
		if err != nil {
			t.Fatal(err)
		}
		b, err := hex.DecodeString(strings.TrimSpace(string(text)))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := decodeReseed("reseed", b); err != nil || got != want {
			t.Errorf("%s: decodeReseed = %+v, %v, want %+v", version, got, err, want)
		}
	}
}

// A detail that is too long for the file is cut between two characters.
func TestSetReseed_CutsALongDetail(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	g := &Group{d: &Dir{opts: Options{FS: fs}}, dir: "/"}
	r := example()
	r.Detail = "x" + strings.Repeat("é", maxDetailBytes)
	if err := g.SetReseed(r); err != nil {
		t.Fatal(err)
	}
	got, ok, err := g.Reseed()
	if err != nil || !ok || got.Detail != r.Detail[:maxDetailBytes-1] {
		t.Errorf("Reseed = %d bytes of detail, %t, %v, want %d", len(got.Detail), ok, err, maxDetailBytes-1)
	}
}

func FuzzReseed_Decode(f *testing.F) {
	f.Add(example().encode())
	f.Add(reseedFormat(1).Encode(make([]byte, reseedFixed)))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decodeReseed("reseed", b)
		if err != nil {
			return
		}
		if again, err := decodeReseed("reseed", r.encode()); err != nil || again != r {
			t.Errorf("%+v is read again as %+v, %v", r, again, err)
		}
	})
}
