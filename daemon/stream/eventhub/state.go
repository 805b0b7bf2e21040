package eventhub

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Epoch names the positions in a hub that can be compared with each other.
type Epoch struct {
	History change.History
	Breaks  uint64 // see entity.Hub
}

func (e Epoch) String() string { return string(e.History) + "-" + strconv.FormatUint(e.Breaks, 10) }

// State is the state of a hub on a member at one moment.
type State interface {
	Epoch() Epoch
	Hub() entity.Hub
	Applied() uint64 // log index
	// Row returns the row of a cluster, or the zero row.
	Row(cluster string) (entity.EventRow, error)
	// Rows calls visit with every row, by cluster. Change calls it with the change of a revision; the history must have it.
	// The strings are valid until visit returns.
	Rows(visit func(entity.EventRow)) error
	Change(revision uint64, visit func(entity.EventChange)) error
	Close() error
}

// stored is the State in a view of a replica's state.
type stored struct {
	view  *state.View
	hub   entity.Hub
	epoch Epoch
}

// StateOf returns the hub in view, and closes view if that fails.
func StateOf(view *state.View, cluster ident.ClusterID) (State, error) {
	s := &stored{view: view}
	roster, err := apply.Roster(view)
	if err == nil {
		s.hub, err = apply.Hub(view)
	}
	if err != nil {
		return nil, errors.Join(err, view.Close())
	}
	s.epoch = Epoch{change.HistoryOf(cluster, roster.History), s.hub.Breaks}
	return s, nil
}

func (s *stored) Epoch() Epoch    { return s.epoch }
func (s *stored) Hub() entity.Hub { return s.hub }
func (s *stored) Applied() uint64 { return s.view.Position().Applied.Index }
func (s *stored) Close() error    { return s.view.Close() }

func (s *stored) Row(cluster string) (r entity.EventRow, err error) {
	record, ok, err := s.view.Get(entity.AppendEventKey(nil, cluster))
	if err != nil || !ok {
		return r, err
	}
	return entity.DecodeEventRow([]byte(string(record)))
}

func (s *stored) Rows(visit func(entity.EventRow)) error {
	lower, upper := entity.EventBounds()
	return s.view.Scan(lower, upper, func(_, value []byte) error {
		r, err := entity.DecodeEventRow(value)
		if err == nil {
			visit(r)
		}
		return err
	})
}

func (s *stored) Change(revision uint64, visit func(entity.EventChange)) error {
	record, ok, err := s.view.Get(entity.AppendEventChangeKey(nil, revision))
	if err == nil && !ok {
		err = errors.New("it is missing")
	}
	var c entity.EventChange
	if err == nil {
		c, err = entity.DecodeEventChange(record)
	}
	if err != nil {
		return fmt.Errorf("read change %d of the event hub: %w", revision, err)
	}
	visit(c)
	return nil
}

// cursor is a position in the changes of a hub.
type cursor struct {
	epoch Epoch
	after uint64 // revision up to which the client has the changes
	// head is the revision of the newest response that the client has seen. A cluster that changed again may have moved behind
	// the client's position, so only a state at head or later is consistent.
	head uint64
}

func (c cursor) String() string {
	return fmt.Sprintf("%s-%d-%d", c.epoch, c.after, c.head)
}

// parseCursor reads what String returns.
func parseCursor(s string) (c cursor, ok bool) {
	parts := strings.Split(s, "-")
	if len(parts) != 4 {
		return c, false
	}
	c.epoch.History = change.History(parts[0])
	for i, to := range []*uint64{&c.epoch.Breaks, &c.after, &c.head} {
		n, err := strconv.ParseUint(parts[i+1], 10, 64)
		if err != nil {
			return c, false
		}
		*to = n
	}
	return c, c.String() == s && c.head >= c.after
}

// ahead reports whether c comes from a member that has applied more than one at p.
func (c cursor) ahead(p position) bool {
	return c.epoch.History == p.epoch.History && c.epoch.Breaks > p.epoch.Breaks || c.epoch == p.epoch && c.head > p.hub.Revision
}
