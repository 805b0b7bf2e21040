package httpd

import (
	"fmt"
	"math"
	"net/http"
	"path"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

// fleet serves the event hub.
type fleet struct {
	*followers
	hub    *eventhub.Hub
	access Access
	// pages has buffers, *[]byte. Otherwise a client that lists a large fleet causes several garbage collections a second.
	pages sync.Pool
}

func (s *fleet) publishEvents(w http.ResponseWriter, r *request) error {
	pattern, limited := auth.MayPublish(auth.KeyName(r.Context()))
	out, err := s.hub.Publish(r.Context(), r.body, func(cluster string) error {
		if matches, _ := path.Match(pattern, cluster); matches || !limited {
			return nil
		}
		return api.NewProblem(api.CodeNotYourCluster, fmt.Sprintf("the key can only publish events for clusters that match %s, not for %s", pattern, quoted(cluster)))
	})
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, out)
}

// postFleetKey makes a key for publishers.
func (s *fleet) postFleetKey(w http.ResponseWriter, r *request) error {
	var req api.FleetKeyRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if _, err := path.Match(req.Pattern, ""); err != nil || req.Pattern == "" || len(req.Pattern) > api.MaxIDBytes {
		return api.BadField("pattern", "%s is not a name pattern, such as carts-*", quoted(req.Pattern))
	}
	if s.access.PeerKeys == nil || s.access.Key == nil {
		return api.BadField("", "this cluster cannot issue fleet keys: they need auth.peer_key_file and auth.key_file")
	}
	return writeJSON(w, http.StatusOK, api.FleetKey{Pattern: req.Pattern, Key: s.access.PeerKeys.PublishKey(req.Pattern)})
}

// allEvents answers with every cluster in one response, unless the client has that state.
func (s *fleet) allEvents(w http.ResponseWriter, r *request) error {
	began := time.Now()
	p, err := s.hub.All()
	if err != nil {
		return err
	}
	if unmet, err := r.condition.unmet(w, p.Tag()); unmet {
		return err
	}
	s.sendEvents(w, p.Whole(), began)
	return nil
}

func (s *fleet) eventsPage(w http.ResponseWriter, r *request) error {
	limit, err := r.params.uint("limit", api.DefaultSnapshotLimit, 1, api.MaxSnapshotLimit)
	if err != nil {
		return err
	}
	began := time.Now()
	p, err := s.hub.AwaitPage(r.Context(), eventhub.PageQuery{Epoch: r.params["epoch"], Snapshot: r.params["snapshot"], Cursor: r.params["cursor"], Limit: int(limit)})
	if err != nil {
		return err
	}
	s.sendPage(w, p, began)
	return nil
}

// eventChanges answers with the clusters that have changed after a cursor: a page, or with follow a page a line.
func (s *fleet) eventChanges(w http.ResponseWriter, r *request) error {
	limit, err := r.params.uint("limit", api.DefaultSnapshotLimit, 1, api.MaxSnapshotLimit)
	if err != nil {
		return err
	}
	follow, err := r.params.flag("follow")
	if err != nil {
		return err
	}
	began := time.Now()
	p, err := s.hub.Changes(r.after(), int(limit))
	if err != nil {
		return err
	}
	if !follow {
		s.sendPage(w, p, began)
		return nil
	}
	if err := p.CutOff(); err != nil {
		return err
	}
	done, err := s.follower()
	if err != nil {
		return err
	}
	defer done()
	ctx, cancel := s.until(r.Context())
	defer cancel(nil)
	stream := s.hub.Follow(r.after(), int(limit))
	return linesFor(w, r).follow(func() ([]line, bool) {
		p, err := stream.Next(ctx)
		if err != nil { // the client asks again, and gets the reason
			return nil, false
		}
		return []line{{id: p.Next(), value: p}}, true
	})
}

func (s *fleet) sendPage(w http.ResponseWriter, p eventhub.Page, began time.Time) {
	b, ok := s.pages.Get().(*[]byte)
	if !ok {
		b = new([]byte)
	}
	defer s.pages.Put(b)
	*b = p.AppendJSON((*b)[:0])
	s.sendEvents(w, *b, began)
}

func (s *fleet) sendEvents(w http.ResponseWriter, body []byte, began time.Time) {
	s.hub.Served(len(body), time.Since(began))
	writeBody(w, http.StatusOK, "application/json", body)
}

func (s *fleet) fleetStatus(w http.ResponseWriter, r *request) error {
	limit, err := r.params.uint("limit", api.DefaultFleetRowsLimit, 0, api.MaxFleetRowsLimit)
	if err != nil {
		return err
	}
	out, err := s.hub.Status(eventhub.StatusQuery{By: r.params["by"], Match: r.params["match"], Limit: int(limit)})
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, out)
}

func (s *fleet) clusterHistory(w http.ResponseWriter, r *request) error {
	limit, err := r.params.uint("limit", api.DefaultEventsLimit, 1, api.MaxEventsLimit)
	if err != nil {
		return err
	}
	before, err := r.params.uint("after", 0, 0, math.MaxUint64)
	if err != nil {
		return err
	}
	out, err := s.hub.History(r.PathValue("name"), before, int(limit))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, out)
}

func (s *fleet) forgetCluster(w http.ResponseWriter, r *request) error {
	was, err := s.hub.Forget(r.Context(), r.PathValue("name"))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, was)
}
