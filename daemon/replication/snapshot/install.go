package snapshot

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Log is the part of a log that an install reads. *wal.Log implements it.
type Log interface {
	LastIndex() uint64
	Term(i uint64) (uint64, error)
}

// Contains reports whether a sound log holds the entry at, or begins right after it. If so, the install keeps the
// log, with every acknowledged entry. Otherwise the log ends before at or has another entry at that index, and is
// replaced: it holds no entry that can be committed and that an artifact at at lacks.
func Contains(log Log, at ident.EntryID) (bool, error) {
	if at.Index > log.LastIndex() {
		return false, nil
	}
	term, err := log.Term(at.Index)
	if errors.Is(err, raft.ErrCompacted) {
		// The artifact is older than the state of this replica, and so of no use.
		return false, fmt.Errorf("the log here begins after entry %s of the artifact", at)
	}
	return err == nil && term == at.Term, err
}

// Votes stores the votes and acknowledged terms of a member. *datadir.Dir implements it.
type Votes interface {
	Vote(g ident.GroupID) datadir.Vote
	SetVote(g ident.GroupID, v datadir.Vote) error
}

// Install describes an install.
type Install struct {
	Group    ident.GroupID
	Files    *datadir.Group // of Group
	Votes    Votes
	Artifact *Artifact
	// Term is the highest term of the artifact and of the barrier for which it was fetched. After the install this
	// member ignores older terms.
	Term uint64
	// NewLog replaces the log by a new one that begins after the artifact; nil: the log stays. Its Dir is ignored.
	NewLog *wal.Options
	// Tail is the directory of a durable, closed log that ends with the entry of the artifact. If it is set, the new log
	// begins with its entries.
	Tail string
}

// Run makes the artifact the current generation of a group whose replica is closed. It raises the stored vote
// before it moves the marker, so that after a crash the log is never ahead of the vote.
func (i Install) Run() (datadir.Generation, error) {
	at := i.Artifact.Manifest.Position.Applied
	vote := i.Votes.Vote(i.Group)
	if term := max(i.Term, i.Artifact.Term, at.Term); term > vote.Term {
		vote = datadir.Vote{Term: term}
		if err := i.Votes.SetVote(i.Group, vote); err != nil {
			return datadir.Generation{}, fmt.Errorf("raise votes to term %d: %w", term, err)
		}
	}
	var newLog func(string) error
	if i.NewLog != nil {
		newLog = func(dir string) error {
			o := *i.NewLog
			o.Dir = dir
			hs := &pb.HardState{Term: new(vote.Term), Vote: new(vote.Vote), Commit: new(at.Index)}
			if i.Tail != "" {
				return adopt(i.Tail, o, at, hs)
			}
			return wal.Create(o, at, hs)
		}
	}
	return i.Files.Install(i.Artifact.ID.String(), newLog)
}

// adopt moves the log in the directory tail, which must end with the entry at, to o.Dir and gives it the hard state hs.
func adopt(tail string, o wal.Options, at ident.EntryID, hs *pb.HardState) error {
	if err := durable.Rename(o.FS, tail, o.Dir); err != nil {
		return err
	}
	log, recovered, err := wal.Open(o)
	if err != nil {
		return err
	}
	if recovered.Last != at {
		err = fmt.Errorf("the fetched log ends with entry %s, and the artifact with %s", recovered.Last, at)
	} else {
		err = log.Append([]wal.Frame{{HardState: hs}}, true)
	}
	return errors.Join(err, log.Close())
}

// Verify returns an error unless p is the position of the state that the artifact describes.
func (a *Artifact) Verify(p state.Position) error { return a.Manifest.Matches(p) }

// Matches returns an error unless p is the position in the manifest. If the digest in p was computed from the pairs
// of the artifact, this shows that the state is the one that was staged.
func (m *Manifest) Matches(p state.Position) error {
	want := m.Position
	if p.Applied != want.Applied {
		return fmt.Errorf("installed state is at %s, its manifest says %s", p.Applied, want.Applied)
	}
	if err := p.Conf.Equivalent(want.Conf); err != nil {
		return fmt.Errorf("installed state has another configuration than its manifest: %w", err)
	}
	if p.Digest.Version == want.Digest.Version && !p.Digest.Equal(want.Digest) {
		return fmt.Errorf("installed state has digest %s, its manifest says %s", p.Digest.Total(), want.Digest.Total())
	}
	return nil
}
