package mysql

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// progress is the state of Run that other goroutines can read.
type progress struct {
	due    time.Time // when the next poll is due; zero except on the leader
	failed string    // the last round's error
}

// Status reports how overdue the next poll is, and the last error. It does not block, and is safe to call
// concurrently with Run.
func (s *Source) Status() api.HubSource {
	p := s.progress.Load()
	if p == nil || p.due.IsZero() {
		return api.HubSource{}
	}
	return api.HubSource{OverdueMS: new(max(s.opts.Hub.Now().Sub(p.due), 0).Milliseconds()), Error: p.failed}
}

// publish makes the outcome of a round visible to Status. The first poll of a term is due when the term begins.
func (s *Source) publish(err error) {
	p := progress{due: s.ledSince}
	if s.reader != nil && s.reader.pollAt.After(p.due) {
		p.due = s.reader.pollAt
	}
	if err != nil {
		p.failed = err.Error()
	}
	s.progress.Store(&p)
}
