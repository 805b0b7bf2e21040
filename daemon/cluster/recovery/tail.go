package recovery

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/replication/apply"
)

// MaxTailBytes bounds the uncompressed entries in a plan, which the survivor holds in memory and writes as one frame.
const MaxTailBytes = 128 << 20

// LogTail returns the entries after an index in the log on this member's disk, as inspect.Log.ReadTail does. It needs
// neither an open replica nor a readable state.
func (r *Recoverer) LogTail(after uint64) (inspect.Tail, error) {
	own, err := r.Extent()
	if err != nil {
		return inspect.Tail{}, err
	}
	return r.tailOf(own, after)
}

// tailOf is LogTail for the disk that own describes. Unlike Extent, it works while a recovery has closed the replica.
func (r *Recoverer) tailOf(own Extent, after uint64) (inspect.Tail, error) {
	log, err := inspect.Find(r.opts.FS, r.opts.DataDir, 0)
	if err != nil {
		return inspect.Tail{}, err
	}

	tail, err := log.ReadTail(r.opts.FS, after, MaxTailBytes)
	if err != nil {
		return inspect.Tail{}, err
	}
	tail.After = own.corrected(tail.After)
	return tail, nil
}

// corrected returns the true id of an entry whose term was inferred from a corrupt log. The inference is too high for the
// last entry of a term, but the state knows the term of the entry that it applied last.
func (e Extent) corrected(inferred ident.EntryID) ident.EntryID {
	hasStateAndCorruptLog := e.LastIntact.Index != 0 && !e.StateUnreadable
	if hasStateAndCorruptLog && inferred.Index == e.Last.Index && inferred.Term > e.Last.Term {
		return e.Last
	}
	return inferred
}

// EncodeTail encodes t for a plan, as a gzipped Raft append message. The gzip checksum protects the entries while they are
// outside a log. It returns inspect.ErrTailTooLarge if the result would not fit in a plan.
func EncodeTail(t inspect.Tail) ([]byte, error) {
	message, err := proto.Marshal(&pb.Message{LogTerm: new(t.After.Term), Index: new(t.After.Index), Entries: t.Entries})
	if err != nil {
		return nil, err
	}
	if len(message) > MaxTailBytes {
		return nil, inspect.ErrTailTooLarge
	}

	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err = w.Write(message)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	if compressed.Len() > api.MaxRecoverLogBytes {
		return nil, inspect.ErrTailTooLarge
	}
	return compressed.Bytes(), nil
}

// DecodeTail reverses EncodeTail, and checks that the entries are consecutive and that their terms never decrease. data may
// be the concatenation of several tails, each of which follows the last entry of the previous one.
func DecodeTail(data []byte) (inspect.Tail, error) {
	var whole inspect.Tail
	room := MaxTailBytes
	for rest, isFirst := bytes.NewReader(data), true; isFirst || rest.Len() > 0; isFirst = false {
		encoded, err := decompressOne(rest, room)
		if err != nil {
			return inspect.Tail{}, err
		}
		room -= len(encoded)

		part, err := unmarshalTail(encoded)
		if err != nil {
			return inspect.Tail{}, err
		}
		if isFirst {
			whole.After = part.After
		}
		if part.After != whole.Last() {
			return inspect.Tail{}, fmt.Errorf("the entries after %s cannot follow entry %s", part.After, whole.Last())
		}
		whole.Entries = append(whole.Entries, part.Entries...)
	}
	return whole, nil
}

// decompressOne reads one gzip stream from compressed. It returns inspect.ErrTailTooLarge if that has more than limit bytes.
func decompressOne(compressed *bytes.Reader, limit int) ([]byte, error) {
	r, err := gzip.NewReader(compressed)
	if err != nil {
		return nil, err
	}
	r.Multistream(false)

	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(data) > limit {
		return nil, inspect.ErrTailTooLarge
	}
	return data, err
}

// unmarshalTail decodes and validates one Raft append message.
func unmarshalTail(encoded []byte) (inspect.Tail, error) {
	var message pb.Message
	if err := proto.Unmarshal(encoded, &message); err != nil {
		return inspect.Tail{}, err
	}
	t := inspect.Tail{After: ident.EntryID{Term: message.GetLogTerm(), Index: message.GetIndex()}, Entries: message.GetEntries()}

	previous := t.After
	for _, e := range t.Entries {
		id := inspect.IDOf(e)
		if id.Index != previous.Index+1 || id.Term < previous.Term {
			return inspect.Tail{}, fmt.Errorf("entry %s cannot follow entry %s", id, previous)
		}
		previous = id
	}
	return t, nil
}

// continued is the survivor's log once a plan's entries from another member have been added to it.
type continued struct {
	// Extent has the last entry, the membership, the features and the last write at the end of the combined log.
	Extent
	// added are the entries that the survivor lacks. They replace its own entries after added.After.
	added inspect.Tail
}

// continueLog works out how p.Tail continues the log that now describes. It changes nothing.
func (r *Recoverer) continueLog(p Plan, now Extent) (continued, error) {
	if len(p.Tail.Entries) == 0 {
		return continued{Extent: now, added: inspect.Tail{After: now.Last}}, nil
	}

	added := p.Tail
	if added.After != now.Last {
		own, err := r.tailOf(now, added.After.Index)
		if err != nil {
			return continued{}, err
		}
		added, err = missingEntries(own, p.Tail, now.Commit)
		if err != nil {
			return continued{}, api.BadField("log", "%v", err)
		}
	}

	conf, roster, err := apply.Foresee(now.Conf, now.Roster, added.Entries)
	if err != nil {
		return continued{}, api.BadField("log", "%v", err)
	}
	if roster.History != now.Roster.History {
		return continued{}, api.BadField("log", "the entries belong to history %s, but the survivor to %s", roster.History, now.Roster.History)
	}

	now.Conf = conf
	now.Roster = roster
	now.Last = added.Last()
	now.Features |= inspect.FeaturesOf(added.Entries)
	now.LastWrite = max(now.LastWrite, lastWrite(added.Entries))
	return continued{Extent: now, added: added}, nil
}

// missingEntries returns the part of other that own lacks, by the rules of Raft's AppendEntries: both tails must follow the
// same entry, and the first conflict ends own. It refuses to replace an entry up to the index commit.
func missingEntries(own, other inspect.Tail, commit uint64) (inspect.Tail, error) {
	if own.After != other.After {
		return inspect.Tail{}, fmt.Errorf("the entries follow entry %s, which is not in the survivor's log", other.After)
	}
	if !isNewer(other.Last(), own.Last()) {
		return inspect.Tail{}, fmt.Errorf("the entries end at %s, which is not after the survivor's last entry %s", other.Last(), own.Last())
	}

	for len(own.Entries) > 0 && len(other.Entries) > 0 && own.Entries[0].GetTerm() == other.Entries[0].GetTerm() {
		other = inspect.Tail{After: inspect.IDOf(other.Entries[0]), Entries: other.Entries[1:]}
		own.Entries = own.Entries[1:]
	}

	replaced := own.Entries
	if len(replaced) > 0 && replaced[0].GetIndex() <= commit {
		return inspect.Tail{}, fmt.Errorf("the entries conflict with the survivor's committed entry %s", inspect.IDOf(replaced[0]))
	}

	// The survivor's roster already reflects such a change.
	if slices.ContainsFunc(replaced, inspect.ChangesMembership) {
		return inspect.Tail{}, errors.New("the entries would replace an uncommitted membership change in the survivor's log")
	}
	return other, nil
}

// isNewer reports whether a log that ends at a is more up to date than one that ends at b, as in a Raft election.
func isNewer(a, b ident.EntryID) bool {
	if a.Term != b.Term {
		return a.Term > b.Term
	}
	return a.Index > b.Index
}
