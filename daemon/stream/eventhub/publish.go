package eventhub

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"
	"unicode"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/record"
)

// Limits of the time after which a cluster is silent.
const (
	minExpect = time.Second
	maxExpect = 366 * 24 * time.Hour
)

// copyBytes is how much larger the copy of an event may be that another hub sends: it has the time and a number, too.
const copyBytes = 1 << 10

// Publish takes the events and heartbeats in the body of a request, on the leader. may returns why the client may not
// publish events of a cluster, or nil. Errors are about the whole request; what the state refuses of several events is in
// the result.
func (h *Hub) Publish(ctx context.Context, body []byte, may func(cluster string) error) (api.Published, error) {
	if h.opts.Source {
		return api.Published{}, errReadOnly
	}
	all, err := decode(body)
	if err != nil {
		return api.Published{}, err
	}
	for _, e := range all {
		if err := may(e.Cluster); err != nil {
			return api.Published{}, err
		}
	}
	var records []command.Record
	var events []int // the position in the request of each record
	out := api.Published{Last: map[string]uint64{}}
	refuse := func(i int, code api.Code, detail string) {
		out.Refused = append(out.Refused, api.Refusal{Record: i, Code: code, Detail: detail})
	}
	s, err := h.opts.State()
	if err != nil {
		return api.Published{}, err
	}
	defer func() { s.Close() }()
	now := h.opts.Now()
	for i, e := range all {
		if e.Kind != "" {
			h.watch.received(e.Cluster, now)
			if e.Numbering != "" && e.At != nil {
				r, err := s.Row(e.Cluster)
				if err != nil {
					return api.Published{}, err
				}
				if r.Exists() && r.Numbering != e.Numbering && e.At.UnixMilli() <= r.At { // hubs publish to each other in a circle
					out.Repeated++
					continue
				}
			}
			if s.Hub().Clusters >= entity.MaxHubClusters { // publishers repeat what is refused, which must not fill the log
				r, err := s.Row(e.Cluster)
				if err != nil {
					return api.Published{}, err
				}
				if !r.Exists() {
					refuse(i, api.CodeTooManyClusters, fmt.Sprintf("the hub has %d clusters, which is the limit, and %q is not one of them; tidalctl fleet forget removes old ones", entity.MaxHubClusters, api.Shortened(e.Cluster)))
					continue
				}
			}
			records = append(records, command.Event{HubEvent: Published(e)})
			events = append(events, i)
			continue
		}
		r, err := s.Row(e.Cluster)
		switch {
		case err != nil:
			return api.Published{}, err
		case !r.Exists():
			refuse(i, api.CodeNotFound, fmt.Sprintf("this is a heartbeat, and the hub has no event of the cluster %q: publish one with a kind and a health", api.Shortened(e.Cluster)))
		case r.Kind == api.SilentEvent:
			records = append(records, resumed(r))
			events = append(events, i)
			h.watch.received(e.Cluster, now)
		default:
			out.Taken++
			h.watch.received(e.Cluster, now)
		}
	}
	if len(records) > 0 {
		if err := h.opts.Activate(ctx); err != nil {
			return api.Published{}, err
		}
		refused, err := h.opts.Append(ctx, records)
		if err != nil {
			return api.Published{}, err
		}
		out.Taken += len(records) - len(refused)
		for _, r := range refused {
			if r.Code == command.CodeEventRepeated {
				out.Repeated++
			} else {
				refuse(events[r.Record], api.Code(r.Code), r.Detail)
			}
		}
		after, err := h.opts.State()
		if err != nil {
			return api.Published{}, err
		}
		s.Close()
		s = after
	}
	if len(all) == 1 && len(out.Refused) == 1 && all[0].Kind != "" {
		return api.Published{}, api.NewProblem(out.Refused[0].Code, out.Refused[0].Detail)
	}
	for _, e := range all {
		r, err := s.Row(e.Cluster)
		if err != nil {
			return api.Published{}, err
		}
		if out.Last[e.Cluster] = r.Seq; r.Numbering != e.Numbering {
			out.Last[e.Cluster] = 0
		}
	}
	return out, nil
}

// decode reads one event, or several.
func decode(body []byte) (all []api.PublishedEvent, err error) {
	if err := record.OtherFormat(body); err != nil {
		return nil, err
	}
	d := jsontext.NewDecoder(bytes.NewReader(record.TrimBOM(body)))
	for {
		// The elements of an array are events, too. An error comes again from ReadValue.
		if k := d.PeekKind(); k == '[' && d.StackDepth() == 0 || k == ']' && d.StackDepth() == 1 {
			if _, err := d.ReadToken(); err == nil {
				continue
			}
		}
		v, err := d.ReadValue()
		if errors.Is(err, io.EOF) {
			break
		}
		var e api.PublishedEvent
		switch {
		case err != nil:
			err = api.BadField("", "%v", err)
		case len(v) > api.MaxClusterEventBytes+copyBytes:
			err = api.TooLarge("event", api.MaxClusterEventBytes)
		case len(all) == api.MaxRecords:
			return nil, api.BadField("", "more than %d events; send them in several requests", api.MaxRecords).Exceeds(float64(len(all)+1), api.MaxRecords, "events")
		default:
			if err = record.Object(v, &e); err == nil {
				if string(e.State) == "null" {
					e.State = nil
				}
				err = check(e)
			}
			if err == nil && len(v) > api.MaxClusterEventBytes && e.Numbering == "" {
				err = api.TooLarge("event", api.MaxClusterEventBytes)
			}
		}
		if p, ok := errors.AsType[*api.Problem](err); ok && len(all) > 0 {
			p.Detail = fmt.Sprintf("event %d of the request: %s", len(all)+1, p.Detail)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	if len(all) == 0 {
		return nil, api.BadField("", "the request has no event")
	}
	return all, nil
}

var kinds = regexp.MustCompile(`^[a-z0-9_]{1,64}$`)

func check(e api.PublishedEvent) error {
	if err := api.CheckID("cluster", e.Cluster); err != nil {
		return err
	}
	for _, c := range e.Cluster {
		if !unicode.IsPrint(c) {
			return api.BadField("cluster", "%q has a character that cannot be printed", api.Shortened(e.Cluster))
		}
	}
	if e.Kind == "" {
		if e.Health != "" || e.Text != "" || e.Labels != nil || e.State != nil || e.Expect != "" || e.At != nil || e.Seq != 0 {
			return api.BadField("kind", "is missing: an event needs a kind, and a heartbeat has only the fields cluster and numbering")
		}
		return nil
	}
	if !kinds.MatchString(e.Kind) {
		return api.BadField("kind", "%q: expected up to 64 lower-case letters, digits and underscores", api.Shortened(e.Kind))
	}
	if healthOf(e.Health) == 0 {
		return api.BadField("health", "%q is not one of %s, %s, %s or %s", api.Shortened(e.Health), api.HealthOK, api.HealthDegraded, api.HealthCritical, api.HealthUnknown)
	}
	if e.State != nil && e.State[0] != '{' {
		return api.BadField("state", "is not an object")
	}
	if e.At != nil {
		if year := e.At.UTC().Year(); year < 1 || year > 9999 {
			return api.BadField("at", "is in the year %d; expected 1 to 9999, in UTC", year)
		}
	}
	if e.Expect != "" {
		if d, err := time.ParseDuration(e.Expect); err != nil || d < minExpect || d > maxExpect {
			return api.BadField("expect", "%q is not a duration from %s to %s, like 3m", api.Shortened(e.Expect), minExpect, maxExpect)
		}
	}
	return nil
}

// healthOf returns the health called name; 0: there is none.
func healthOf(name string) entity.Health {
	for _, x := range healths {
		if x.name == name {
			return x.health
		}
	}
	return 0
}

// Published returns a valid event as the log has it.
func Published(e api.PublishedEvent) entity.HubEvent {
	out := entity.HubEvent{Seq: e.Seq, Numbering: e.Numbering, Event: entity.Event{Cluster: e.Cluster, Kind: e.Kind, Health: healthOf(e.Health), Text: e.Text}}
	out.Labels = Labels(e.Labels)
	if e.State != nil {
		state := jsontext.Value(e.State)
		_ = state.Compact() // it was read as JSON
		out.State = string(state)
	}
	if e.At != nil {
		out.At = e.At.UnixMilli()
	}
	if d, err := time.ParseDuration(e.Expect); err == nil {
		out.Expect = uint64(d.Milliseconds())
	}
	return out
}

// Labels returns labels as the rows of the hub have them.
func Labels(all map[string]string) string {
	if len(all) == 0 {
		return ""
	}
	b, err := json.Marshal(all) // sorted by name
	if err != nil {             // strings cannot fail
		panic(err)
	}
	return string(b)
}

// Forget removes a cluster, on the leader, and returns its last event.
func (h *Hub) Forget(ctx context.Context, cluster string) (api.ClusterEvent, error) {
	if h.opts.Source {
		return api.ClusterEvent{}, errReadOnly
	}
	r, err := h.row(cluster)
	if err != nil {
		return api.ClusterEvent{}, err
	}
	if _, err := h.opts.Append(ctx, []command.Record{command.EventForget{HubForget: entity.HubForget{Cluster: cluster}}}); err != nil {
		return api.ClusterEvent{}, err
	}
	return decoded(appendRow(nil, r))
}

// row returns the row of a cluster that exists.
func (h *Hub) row(cluster string) (entity.EventRow, error) {
	s, err := h.opts.State()
	if err != nil {
		return entity.EventRow{}, err
	}
	defer s.Close()
	r, err := s.Row(cluster)
	if err == nil && !r.Exists() {
		err = api.NewProblem(api.CodeNotFound, fmt.Sprintf("the hub has no cluster %q", api.Shortened(cluster)))
	}
	return r, err
}

// decoded reads a row that the hub has encoded.
func decoded(row []byte) (e api.ClusterEvent, err error) {
	if err = json.Unmarshal(row, &e); err != nil {
		err = fmt.Errorf("the event hub has an invalid row %.200s: %w", row, err)
	}
	return e, err
}
