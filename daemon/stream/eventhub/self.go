package eventhub

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// selfExpect is how long a hub expects the next event or heartbeat of a Tidal cluster at most.
const selfExpect = 30 * time.Second

// Self is what this cluster reports about itself. If Cluster is empty, it reports nothing.
type Self struct {
	Cluster string // its name in the fleet
	Labels  map[string]string
	Status  func(context.Context) api.Status
}

// condition is the state in the events of a Tidal cluster. A new leader compares it with what it sees.
type condition struct {
	Leader   string   `json:"leader"`
	Term     uint64   `json:"term"`
	Members  []string `json:"members"`
	Versions []string `json:"versions"`
	Voters   int      `json:"voters"`
	Up       int      `json:"up"`
	Needed   int      `json:"needed"`
	Reasons  []string `json:"reasons"`
}

func conditionOf(s api.Status) condition {
	c := condition{Term: s.Term, Members: []string{}, Versions: []string{}, Voters: s.Quorum.Voters, Up: s.Quorum.Up, Needed: s.Quorum.Needed, Reasons: []string{}}
	if s.Leader != nil {
		c.Leader = *s.Leader
	}
	for _, r := range s.Regions {
		if r.Role == api.RoleRemoved {
			continue
		}
		c.Members = append(c.Members, r.Name)
		if r.Version != nil && !slices.Contains(c.Versions, *r.Version) {
			c.Versions = append(c.Versions, *r.Version)
		}
	}
	slices.Sort(c.Versions)
	for _, r := range s.Health.Reasons {
		c.Reasons = append(c.Reasons, strings.TrimSpace(strings.ReplaceAll(r.Code, "_", " ")+" "+r.Member))
	}
	return c
}

// happened returns the kind of the event that leads from was to now, and what happened in words; empty: nothing.
func happened(was, now condition, healthChanged bool) (kind, text string) {
	switch {
	case !slices.Equal(was.Members, now.Members):
		kind, text = "members_changed", "members: "+strings.Join(now.Members, ", ")
	case !slices.Equal(was.Versions, now.Versions) && len(now.Versions) > 0 && now.Up == now.Voters:
		kind, text = "version_changed", "version "+strings.Join(now.Versions, ", ")
	case was.Leader != now.Leader || was.Term != now.Term:
		kind, text = "leader_elected", fmt.Sprintf("%s leads term %d", now.Leader, now.Term)
	case healthChanged || !slices.Equal(was.Reasons, now.Reasons):
		kind, text = "health_changed", "healthy"
	}
	if kind != "" && len(now.Reasons) > 0 {
		text = strings.Join(now.Reasons, ", ")
	}
	return kind, text
}

// reportSelf writes an event about this cluster, if something has changed since its last one.
func (h *Hub) reportSelf(ctx context.Context, now time.Time) error {
	self := h.opts.Self
	if self.Cluster == "" {
		return nil
	}
	h.watch.received(self.Cluster, now)
	seen := self.Status(ctx)
	s, err := h.opts.State()
	if err != nil {
		return err
	}
	defer s.Close()
	row, err := s.Row(self.Cluster)
	if err != nil {
		return err
	}
	var was condition
	_ = json.Unmarshal([]byte(row.State), &was) // a publisher of the same name may have written anything: then it differs
	is, health := conditionOf(seen), healthOf(seen.Health.Level)
	if is.Leader == "" || health == 0 {
		return nil // the next leader reports
	}
	kind, text := happened(was, is, !row.Exists() || row.Health != health)
	if kind == "" {
		return nil
	}
	state, err := json.Marshal(is)
	if err != nil { // texts and numbers cannot fail
		panic(err)
	}
	labels := maps.Clone(self.Labels)
	if labels == nil {
		labels = map[string]string{}
	}
	if _, given := labels["version"]; !given && len(is.Versions) > 0 {
		labels["version"] = strings.Join(is.Versions, ",")
	}
	e := Published(api.PublishedEvent{Cluster: self.Cluster, Kind: kind, Health: seen.Health.Level, Text: text, Labels: labels, State: state, Expect: selfExpect.String()})
	e.If = entity.Condition{Given: true, Revision: row.Revision}
	if err := h.opts.Activate(ctx); err != nil {
		return err
	}
	_, err = h.opts.Append(ctx, []command.Record{command.Event{HubEvent: e}})
	return err
}
