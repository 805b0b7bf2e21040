package snapshot

import (
	"bytes"
	"encoding/hex"
	"os"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// entriesFile writes the file of log, whose first entry is 5, and checks that it is read again.
func entriesFile(t *testing.T, log ...*pb.Entry) (Entries, []byte) {
	t.Helper()
	e := Entries{After: 4, Last: 4 + uint64(len(log))}
	var file bytes.Buffer
	size, err := e.Write(t.Context(), func(lo, _, _ uint64) ([]*pb.Entry, error) { return log[lo-5 : lo-4], nil }, &file)
	if err != nil || size != int64(file.Len()) {
		t.Fatalf("Write = %d, %v, want %d", size, err, file.Len())
	}
	var got []*pb.Entry
	err = archive.Entries(e).Read(bytes.NewReader(file.Bytes()), func(run []archive.Entry) error {
		for _, x := range run {
			got = append(got, &pb.Entry{Term: &x.Term, Index: &x.Index, Type: new(pb.EntryType(x.Type)), Data: x.Data})
		}
		return nil
	})
	if err != nil || !slices.EqualFunc(got, log, func(a, b *pb.Entry) bool { return proto.Equal(a, b) }) {
		t.Fatalf("Read = %d entries, %v, want the same %d", len(got), err, len(log))
	}
	return e, file.Bytes()
}

func TestEntries_HaveOneFormat(t *testing.T) {
	t.Parallel()
	entry := func(index uint64, typ pb.EntryType, data string) *pb.Entry {
		return &pb.Entry{Term: new(uint64(2)), Index: &index, Type: &typ, Data: []byte(data)}
	}
	entriesFile(t)
	entriesFile(t, entry(5, pb.EntryNormal, strings.Repeat("x", archive.EntriesBytes)), entry(6, pb.EntryNormal, ""))
	e, file := entriesFile(t, entry(5, pb.EntryNormal, "ab"), entry(6, pb.EntryConfChangeV2, "c"))
	if want, err := os.ReadFile("testdata/entries-v1.hex"); err != nil || hex.EncodeToString(file)+"\n" != string(want) {
		t.Errorf("the file is %x, want %s (%v)", file, want, err)
	}
	bad := [][]byte{append(slices.Clone(file), 0), bytes.Replace(file, []byte{1}, []byte{2}, 1), bytes.Replace(file, []byte{6}, []byte{7}, 1)}
	for n := range file {
		bad = append(bad, file[:n])
	}
	for _, b := range bad {
		if archive.Entries(e).Read(bytes.NewReader(b), func([]archive.Entry) error { return nil }) == nil {
			t.Errorf("Read(%x) returns no error", b)
		}
	}
	for name, want := range map[string]bool{"entries-4-6": true, "entries-4-4": true, "entries-6-4": false, "entries-4-6x": false, "000004.sst": false} {
		if _, ok := archive.ParseEntries(name); ok != want {
			t.Errorf("ParseEntries(%q) = %t", name, ok)
		}
	}
}
