package changefeed

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// slowAfter is how long a client may take to accept the lines that it is sent before its feed is slow.
	slowAfter = time.Second
	// backlogAfter is how old an unacknowledged change may be before a feed with an open stream is slow. Socket
	// buffers hold hours of a quiet feed, so the stream alone does not show that its consumer is behind.
	backlogAfter = time.Minute
	// unreadAfter is how old the checkpoint of a feed with changes may be before the feed counts as unread.
	unreadAfter = time.Minute
)

// streams are the readers that follow feeds on this member, and what is known from them about their feeds.
type streams struct {
	mu     sync.Mutex
	open   map[*Reader]uint64 // with the first log entry that each has not passed
	failed map[string]error   // by name of the feed: why it could not be read last
}

func (s *streams) add(r *Reader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open, s.failed = map[*Reader]uint64{}, map[string]error{}
	}
	s.open[r] = r.at.Next()
}

func (s *streams) remove(r *Reader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, r)
}

// any reports whether a reader follows a feed.
func (s *streams) any() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open) > 0
}

// asked notes that r has sent everything that it returned before.
func (s *streams) asked(r *Reader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.returned = time.Time{}
	if _, ok := s.open[r]; ok {
		s.open[r] = r.at.Next()
	}
}

// answered notes that r returns lines to send, or the reason why there are none.
func (s *streams) answered(ctx context.Context, r *Reader, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.returned = time.Now()
	if err == nil {
		delete(s.failed, r.Feed)
	} else if _, refused := errors.AsType[api.ClientError](err); !refused && ctx.Err() == nil {
		s.failed[r.Feed] = err
	}
}

// slowest counts the streams of a feed, and returns the first log entry that one of them has not sent to its client.
func (s *streams) slowest(feed string) (count int, next uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r, at := range s.open {
		if r.Feed != feed {
			continue
		}
		if count++; count == 1 || at < next {
			next = at
		}
	}
	return count, next
}

// state returns the state of a feed as far as its streams show it, with the cause.
func (s *streams) state(feed string) (state, heldBy string, read bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var slow time.Duration
	for r := range s.open {
		if r.Feed != feed {
			continue
		}
		read = true
		if !r.returned.IsZero() {
			slow = max(slow, time.Since(r.returned))
		}
	}
	switch err := s.failed[feed]; {
	case err != nil:
		return api.FeedFailed, err.Error(), read
	case slow >= slowAfter:
		return api.FeedSlow, fmt.Sprintf("a client has accepted no data for %s", slow.Round(time.Second)), read
	}
	return api.FeedNormal, "", read
}
