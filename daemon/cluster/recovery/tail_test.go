package recovery

import (
	"crypto/rand"
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
)

// tailOf returns a tail that follows index 10. The first term is that entry's, and each further one adds an entry.
func tailOf(terms ...uint64) inspect.Tail {
	t := inspect.Tail{After: ident.EntryID{Term: terms[0], Index: 10}}
	for _, term := range terms[1:] {
		t.Entries = append(t.Entries, &pb.Entry{Term: new(term), Index: new(t.Last().Index + 1)})
	}
	return t
}

func TestMissingEntries(t *testing.T) {
	t.Parallel()
	reconfigured := tailOf(2, 2)
	reconfigured.Entries[0].Type = pb.EntryConfChangeV2.Enum()

	for name, tc := range map[string]struct {
		own, other inspect.Tail
		commit     uint64
		wantAfter  uint64
		wantError  string
	}{
		"a longer log":                {own: tailOf(2, 2), other: tailOf(2, 2, 2, 3), commit: 11, wantAfter: 11},
		"an uncommitted conflict":     {own: tailOf(2, 2, 2, 2), other: tailOf(2, 2, 3), commit: 11, wantAfter: 11},
		"a committed conflict":        {own: tailOf(2, 2, 2), other: tailOf(2, 2, 3), commit: 12, wantError: "committed entry"},
		"another preceding entry":     {own: tailOf(2, 2), other: tailOf(3, 3, 3), commit: 9, wantError: "not in the survivor's log"},
		"an older log":                {own: tailOf(2, 3), other: tailOf(2, 2, 2), commit: 10, wantError: "not after"},
		"a replaced membership entry": {own: reconfigured, other: tailOf(2, 3), commit: 10, wantError: "membership change"},
	} {
		got, err := missingEntries(tc.own, tc.other, tc.commit)
		if tc.wantError != "" {
			if err == nil || !strings.Contains(err.Error(), tc.wantError) {
				t.Errorf("%s: %v, want %q", name, err, tc.wantError)
			}
			continue
		}
		if err != nil || got.After.Index != tc.wantAfter || got.Last() != tc.other.Last() {
			t.Errorf("%s: the entries from %s to %s, %v; want those after index %d", name, got.After, got.Last(), err, tc.wantAfter)
		}
	}
}

func TestDecodeTail_RejectsBadEntries(t *testing.T) {
	t.Parallel()
	encode := func(tail inspect.Tail) []byte {
		data, err := EncodeTail(tail)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}

	gap := tailOf(2, 2, 2)
	gap.Entries = gap.Entries[1:]
	corrupt := encode(tailOf(2, 2, 2))
	corrupt[len(corrupt)/2] ^= 1

	for name, data := range map[string][]byte{
		"a gap": encode(gap), "a falling term": encode(tailOf(2, 3, 2)), "corrupt": corrupt, "empty": nil,
		"overlapping parts": append(encode(tailOf(2, 2)), encode(tailOf(2, 2, 2))...),
	} {
		if _, err := DecodeTail(data); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestEncodeTail_RefusesWhatExceedsAPlan(t *testing.T) {
	t.Parallel()
	tail := tailOf(2, 2)
	tail.Entries[0].Data = make([]byte, api.MaxRecoverLogBytes)
	_, _ = rand.Read(tail.Entries[0].Data) // never fails

	if _, err := EncodeTail(tail); !errors.Is(err, inspect.ErrTailTooLarge) {
		t.Errorf("got %v", err)
	}
}

func TestExtent_CorrectsTheTermOfItsLastAppliedEntry(t *testing.T) {
	t.Parallel()
	applied := ident.EntryID{Term: 2, Index: 9}
	inNextTerm := ident.EntryID{Term: 3, Index: 9}
	later := ident.EntryID{Term: 3, Index: 10}
	lastIntact := ident.EntryID{Term: 3, Index: 15}

	for name, c := range map[string]struct {
		extent         Extent
		inferred, want ident.EntryID
	}{
		"the corrupt entry ends a term": {Extent{Last: applied, LastIntact: lastIntact}, inNextTerm, applied},
		"another entry":                 {Extent{Last: applied, LastIntact: lastIntact}, later, later},
		"a sound log":                   {Extent{Last: applied}, inNextTerm, inNextTerm},
		"no state":                      {Extent{Last: applied, LastIntact: lastIntact, StateUnreadable: true}, inNextTerm, inNextTerm},
	} {
		if got := c.extent.corrected(c.inferred); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
