package mysql

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

// A leader that has never reached MySQL has no poll to count from, and must be reported all the same.
func TestSource_ReportsAPollThatIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var term atomic.Uint64
		term.Store(1)
		s, err := New(Options{
			Addr: "127.0.0.1:1", Poll: time.Second,
			Password: func() (string, error) { return "", errors.New("no password") }, // fails before any connection is made
			Hub:      eventhub.Options{Term: term.Load, Now: time.Now, Logger: slog.New(slog.DiscardHandler)},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = s.Close() }()
		go s.Run(t.Context())

		<-time.After(90 * time.Second)
		if got := s.Status(); got.OverdueMS == nil || *got.OverdueMS != 90_000 || !strings.Contains(got.Error, "no password") {
			t.Errorf("as the leader: %+v, want 90 s overdue and the error", got)
		}
		term.Store(0)
		<-time.After(2 * longestPause)
		if got := s.Status(); got.OverdueMS != nil || got.Error != "" {
			t.Errorf("as a follower: %+v, want nothing", got)
		}
	})
}
