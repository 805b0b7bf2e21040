package backup

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
)

// The backup of a cluster with shards has parts. Each is a snapshot of one member, and they are made in this order:
//
//	state.000012.sst      the replicated state
//	shard-3.000007.sst    one copy of each shard, at the index of the state or a later one
//	log.entries-48-60     the log after the state, up to the index of the backup, which no shard is beyond
//
// Only the names of the files say so. Thus a binary that knows no parts still verifies, copies and prunes such a backup, and
// cannot restore it: no file has the name that a state needs.
const (
	PartState = "state"
	PartShard = "shard"
	PartLog   = "log"
)

// Numbered returns the name of a part with a number, like shard-3.
func Numbered(part string, n uint64) string { return part + "-" + strconv.FormatUint(n, 10) }

// NumberOf returns the number in what Numbered returned for part; false: name is something else.
func NumberOf(name, part string) (uint64, bool) {
	n, err := strconv.ParseUint(strings.TrimPrefix(name, part+"-"), 10, 64)
	return n, err == nil && name == Numbered(part, n)
}

// PartOf returns the part that a file of a joined snapshot belongs to, and the file with its name there.
func PartOf(f api.SnapshotFile) (part string, _ api.SnapshotFile) {
	part, f.Name, _ = strings.Cut(f.Name, ".")
	return part, f
}

// Part returns the files of one part, with their names there; none if the backup has no such part.
func (b Backup) Part(name string) (files []api.SnapshotFile) {
	for _, f := range b.Files {
		if part, f := PartOf(f); part == name {
			files = append(files, f)
		}
	}
	return files
}

// Join makes one snapshot of the parts; shards has shard N at N-1, or the zero Snapshot to leave it out. They must be of one
// term: a recovery between two of them, after which the same indexes mean other entries, begins another one.
func Join(state api.Snapshot, shards []api.Snapshot, log api.Snapshot) (api.Snapshot, error) {
	// The log is first, because a member keeps it for the shortest time.
	names, parts := []string{PartLog, PartState}, append([]api.Snapshot{log, state}, shards...)
	for i := range shards {
		names = append(names, Numbered(PartShard, uint64(i+1)))
	}
	all := api.Snapshot{ClusterID: state.ClusterID, Member: state.Member, Version: state.Version, Term: log.Term, Index: log.Index}
	all.History, all.Stamp, all.StampInDoubt, all.Until = log.History, log.Stamp, log.StampInDoubt, log.Until
	all.Capabilities = log.Capabilities
	var ids []byte
	for i, p := range parts {
		switch {
		case p.ClusterID == "" && len(p.Files) == 0 && strings.HasPrefix(names[i], PartShard):
			all.Files, ids = append(all.Files, missingFile(names[i])), append(ids, names[i]...)
			continue
		case p.ClusterID != state.ClusterID:
			return api.Snapshot{}, fmt.Errorf("%s is from cluster %s, but the state is from cluster %s", names[i], p.ClusterID, state.ClusterID)
		case p.Term != state.Term:
			return api.Snapshot{}, fmt.Errorf("the leader changed: %s is from term %d, but the state is from term %d", names[i], p.Term, state.Term)
		case p.Index < state.Index || p.Index > log.Index:
			return api.Snapshot{}, fmt.Errorf("%s is at index %d, but the log runs from %d to %d", names[i], p.Index, state.Index, log.Index)
		}
		for _, f := range p.Files {
			f.Name = names[i] + "." + f.Name
			all.Files = append(all.Files, f)
		}
		all.Bytes, ids = all.Bytes+p.Bytes, append(ids, p.ID...)
	}
	sum := blake3.Sum256(ids)
	all.ID = hex.EncodeToString(sum[:16])
	return all, nil
}
