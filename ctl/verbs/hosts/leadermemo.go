package hosts

import (
	"context"
	"encoding/json"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// displacement records that a rolling restart has moved leadership away from a member.
type displacement struct {
	Leader string    `json:"leader"` // the original leader
	Term   uint64    `json:"term"`   // the term of its replacement
	At     time.Time `json:"at"`
}

// appliesTo reports whether d explains the leader in s. A later term may be the operator's own choice, which
// must not be undone.
func (d displacement) appliesTo(s api.Status, now time.Time) bool {
	return d.Term == s.Term && now.Sub(d.At) < runs.ResumeWithin
}

// leaderMemo keeps a displacement on disk for as long as it lasts. Without it, the rerun of a restart that failed
// or was killed would mistake the temporary leader for the original one.
type leaderMemo struct {
	dir  string // empty if the user has no state directory
	warn func(string)

	mu     sync.Mutex
	leader string // the original leader; empty until the run has begun
	term   uint64 // the newest term observed
}

func newLeaderMemo(f *kit.Factory) *leaderMemo {
	m := &leaderMemo{warn: func(text string) { f.Note("warning: " + text) }}
	if filepath.IsAbs(f.StateDir()) {
		m.dir = filepath.Join(f.StateDir(), "restarts")
	}
	return m
}

func (m *leaderMemo) path(s api.Status) string {
	return filepath.Join(m.dir, url.PathEscape(s.ClusterID)+".json")
}

// displaced returns the leader that an unfinished restart has displaced, or "" if there is none.
func (m *leaderMemo) displaced(s api.Status) string {
	if m.dir == "" {
		return ""
	}

	var d displacement
	data, err := os.ReadFile(m.path(s))
	if err != nil || json.Unmarshal(data, &d) != nil || !d.appliesTo(s, time.Now()) {
		return ""
	}
	return d.Leader
}

// original returns the member that should lead after a restart that begins at s, or "" if there is no leader.
func (m *leaderMemo) original(s api.Status) string {
	if leader := m.displaced(s); leader != "" || s.Leader == nil {
		return leader
	}
	return *s.Leader
}

// attach makes run return leadership to the original leader, and updates the memo from each status that run reads.
func (m *leaderMemo) attach(run *runbooks.Run) {
	run.OriginalLeader = m.begin

	read := run.Status
	run.Status = func(ctx context.Context) (api.Status, error) {
		s, err := read(ctx)
		if err == nil {
			m.observe(s)
		}
		return s, err
	}
}

// begin starts tracking the original leader, and returns its name.
func (m *leaderMemo) begin(s api.Status) string {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.leader = m.original(s)
	m.term = s.Term
	return m.leader
}

func (m *leaderMemo) observe(s api.Status) {
	m.mu.Lock()
	defer m.mu.Unlock()

	tracking := m.dir != "" && m.leader != ""
	newLeader := s.Consistent && s.Leader != nil && s.Term > m.term
	if !tracking || !newLeader {
		return
	}
	m.term = s.Term

	if *s.Leader == m.leader {
		_ = os.Remove(m.path(s)) // A leftover file is harmless, because its term is over.
		return
	}
	if err := m.store(s); err != nil {
		m.warn("if this restart stops early, a rerun will not return leadership to " + m.leader + ": " + err.Error())
	}
}

func (m *leaderMemo) store(s api.Status) error {
	data, err := json.Marshal(displacement{Leader: m.leader, Term: s.Term, At: time.Now().UTC()})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(m.dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(m.path(s), data, 0o600)
}
