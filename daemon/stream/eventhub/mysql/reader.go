package mysql

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

const (
	pageClusters = 1000
	writeRecords = 1000 // at once
	// lookBack is how many ids a reader reads again that does not know which transactions are open. Later events of such
	// transactions are found by a scan.
	lookBack = 100_000
	// maxSpans is how many ranges of ids a query names at most.
	maxSpans = 64
	maxID    = math.MaxInt64
)

// tables is what a reader asks of MySQL.
type tables interface {
	// highest returns the largest committed id; 0: there is no event.
	highest(ctx context.Context) (uint64, error)
	// inserted returns the ids within spans in ascending order, those of open transactions among them.
	inserted(ctx context.Context, spans []span) ([]uint64, error)
	// committed calls visit with the committed events within spans, by id.
	committed(ctx context.Context, spans []span, visit func(latest)) error
	// events returns the events with these ids, by id, except those of clusters that do not exist.
	events(ctx context.Context, ids []uint64) ([]event, error)
	// page returns the first clusters after a name, in the order of MySQL, up to limit; none after the last one.
	page(ctx context.Context, after string, limit int) ([]latest, error)
	// snapshot returns the same tables as they are now, until done is called.
	snapshot(ctx context.Context) (_ tables, done func(), _ error)
}

// latest is an event, or the latest one of a cluster; its id is 0 if the cluster has none.
type latest struct {
	cluster string
	id      uint64
	labels  []byte // only in a page of clusters
}

// span is a range of ids with both ends.
type span struct{ from, to uint64 }

// spansOf returns at most limit ranges that contain the ids, which ascend. The ranges leave out the largest gaps.
func spansOf(ids []uint64, limit int) []span {
	if len(ids) == 0 {
		return nil
	}
	gaps := make([]uint64, 0, len(ids))
	for i := 1; i < len(ids); i++ {
		gaps = append(gaps, ids[i]-ids[i-1])
	}
	slices.Sort(gaps)
	least := uint64(1) // gaps above it separate ranges
	if len(gaps) >= limit {
		least = gaps[len(gaps)-limit]
	}
	all := []span{{ids[0], ids[0]}}
	for _, id := range ids[1:] {
		if last := &all[len(all)-1]; id-last.to <= least {
			last.to = id
		} else {
			all = append(all, span{id, id})
		}
	}
	return all
}

// reader copies while this member leads in one term. It belongs to one goroutine.
type reader struct {
	tables  tables
	opts    *Options
	metrics *metrics

	begun   bool
	from    uint64   // the next poll reads the events from here on,
	open    []uint64 // and those of these that are lower. Their transactions were open at the last poll; the ids ascend
	known   uint64   // the largest id so far, committed or not
	highest uint64   // the largest committed one at the last poll

	witnesses []event // the newest events that were read, by id; each poll leaves one
	trusting  int     // how many more scans may compare only ids

	flawed int   // events since the last scan that were not copied as they are,
	flaw   event // and the last of them

	loaded         bool  // every event has been compared since the reader began
	scan           *scan // the one in progress
	pollAt, scanAt time.Time
}

func newReader(t tables, o *Options, m *metrics) *reader {
	return &reader{tables: t, opts: o, metrics: m}
}

// step does what is due first, and returns how long nothing else is. After an error, the same is due again.
func (r *reader) step(ctx context.Context) (wait time.Duration, err error) {
	now := r.opts.Hub.Now()
	switch {
	case !now.Before(r.pollAt):
		if err = r.poll(ctx); err == nil {
			r.pollAt = r.opts.Hub.Now().Add(r.opts.Poll)
			r.metrics.polled.Set(float64(now.Unix()))
		}
	case r.scan != nil:
		err = r.page(ctx)
	case !r.loaded || !now.Before(r.scanAt):
		err = r.beginScan(ctx)
	default:
		return min(r.pollAt.Sub(now), r.scanAt.Sub(now)), nil
	}
	if err != nil {
		r.abort()
	}
	return 0, err
}

// abort ends the scan in progress.
func (r *reader) abort() {
	if r.scan != nil {
		if r.scan.whole && !r.scan.ended {
			r.trusting = 0
		}
		r.scan.done()
		r.scan = nil
	}
}

// begin prepares for polls of events up to highest. If it is not known which transactions are open, because the hub is
// empty or MySQL was restored, the first poll looks back.
func (r *reader) begin(highest, settled uint64) {
	r.abort()
	r.from = highest + 1 - min(highest, lookBack)
	if settled != 0 && settled <= highest+1 {
		r.from = settled
	}
	r.begun, r.loaded, r.known, r.open = true, false, highest, nil
	r.highest, r.witnesses = min(r.highest, highest), nil
}

// poll copies new events, and settles the ids below which none will appear.
func (r *reader) poll(ctx context.Context) error {
	hub, err := r.hub()
	if err != nil {
		return err
	}
	reused, err := r.reused(ctx)
	if err != nil {
		return err
	}
	highest, err := r.tables.highest(ctx)
	if err != nil {
		return err
	}
	restored := reused || highest < r.highest
	if restored {
		r.opts.Hub.Logger.Warn("MySQL may have been restored: the event hub compares all events again",
			slog.Bool("id_used_again", reused), slog.Uint64("highest_id", highest), slog.Uint64("highest_id_before", r.highest))
	}
	if !r.begun || restored {
		r.begin(highest, hub.Settled)
	}
	earlier, _ := slices.BinarySearch(r.open, r.from)
	spans := append(spansOf(r.open[:earlier], maxSpans), span{r.from, maxID})
	inserted, err := r.tables.inserted(ctx, spans)
	if err != nil {
		return err
	}
	newest, open, late := map[string]uint64{}, []uint64(nil), 0
	rest := inserted
	err = r.tables.committed(ctx, spans, func(e latest) {
		i, found := slices.BinarySearch(rest, e.id)
		open, rest = append(open, rest[:i]...), rest[i:]
		if found {
			rest = rest[1:]
		}
		newest[hubName(e.cluster)] = e.id
		if _, was := slices.BinarySearch(r.open, e.id); was && e.id < r.highest {
			late++
		}
	})
	if err != nil {
		return err
	}
	open = append(open, rest...)
	ids, err := r.newer(newest)
	if err == nil {
		err = r.take(ctx, ids)
	}
	if err != nil {
		return err
	}
	r.metrics.late.WithLabelValues("poll").Add(float64(late))

	// The next poll reads again what is new in this one: an id is assigned a moment before its row can be seen.
	next := r.known + 1
	settled := next
	if len(open) > 0 {
		settled = min(settled, open[0])
	}
	r.from, r.open, r.highest = next, open, highest
	if len(inserted) > 0 {
		r.known = max(r.known, inserted[len(inserted)-1])
	}
	if settled <= hub.Settled || !r.loaded && hub.Settled == 0 {
		return nil
	}
	return r.write(ctx, []command.Record{command.EventTrim{HubTrim: entity.HubTrim{Settled: settled}}})
}

func (r *reader) hub() (entity.Hub, error) {
	s, err := r.opts.Hub.State()
	if err != nil {
		return entity.Hub{}, err
	}
	defer s.Close()
	return s.Hub(), nil
}

// newer returns the ids of the events that are newer than those of the hub.
func (r *reader) newer(newest map[string]uint64) (ids []uint64, err error) {
	s, err := r.opts.Hub.State()
	if err != nil {
		return nil, err
	}
	defer s.Close()
	for cluster, id := range newest {
		row, err := s.Row(cluster)
		if err != nil {
			return nil, err
		}
		if id > row.ID && fits(s.Hub(), row.Exists()) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// take copies events.
func (r *reader) take(ctx context.Context, ids []uint64) error {
	for part := range slices.Chunk(ids, writeRecords) {
		found, err := r.fetch(ctx, r.tables, part)
		if err != nil {
			return err
		}
		var records []command.Record
		for _, e := range found {
			r.noteFlaw(e)
			records = append(records, command.Event{HubEvent: e.hubEvent()})
		}
		if err := r.write(ctx, records); err != nil {
			return err
		}
	}
	return nil
}

// noteFlaw counts an event that is copied with a flaw. The next scan reports them together, as every event may have one.
func (r *reader) noteFlaw(e event) {
	if e.flaw() != "" {
		r.flawed, r.flaw = r.flawed+1, e
	}
}

// fits reports whether the hub has the cluster, or room for it.
func fits(hub entity.Hub, exists bool) bool { return exists || hub.Clusters < entity.MaxHubClusters }

// write puts records into the log.
func (r *reader) write(ctx context.Context, records []command.Record) error {
	refused, err := r.opts.Hub.Append(ctx, records)
	for _, x := range refused {
		if x.Code != command.CodeEventRepeated {
			r.opts.Hub.Logger.Warn("the event hub refuses an event from MySQL", slog.String("detail", x.Detail))
		}
	}
	return err
}

// scan compares every cluster with the hub, a page at a time. Polls go on between the pages.
type scan struct {
	tables tables // those of the reader, or a snapshot
	done   func()
	whole  bool // compare events, and not only their ids
	ended  bool // every cluster is compared

	// rows are those of the hub when the scan began, without the clusters that it has met. Later changes of a row are newer
	// than what the scan finds.
	rows  map[string]entity.EventRow
	after string // the clusters up to this one are compared

	began                    time.Time
	pages, returned, without int // without: clusters for which the hub has no room
}

func (r *reader) beginScan(ctx context.Context) error {
	s, err := r.opts.Hub.State()
	if err != nil {
		return err
	}
	defer s.Close()
	next := &scan{tables: r.tables, done: func() {}, whole: !r.loaded || r.trusting == 0, rows: map[string]entity.EventRow{}, began: r.opts.Hub.Now()}
	err = s.Rows(func(row entity.EventRow) {
		row.Event = entity.Event{Cluster: strings.Clone(row.Cluster), Labels: strings.Clone(row.Labels)}
		row.Numbering = ""
		next.rows[row.Cluster] = row
	})
	if err == nil && !r.loaded {
		next.tables, next.done, err = r.tables.snapshot(ctx)
	}
	if err == nil {
		if r.scan = next; next.whole {
			r.trusting = verifyEvery
		}
		r.trusting--
	}
	return err
}

// page compares the next clusters.
func (r *reader) page(ctx context.Context) error {
	c := r.scan
	list, err := c.tables.page(ctx, c.after, pageClusters)
	if err != nil {
		return err
	}
	s, err := r.opts.Hub.State()
	if err != nil {
		return err
	}
	defer s.Close()
	was := map[string]entity.EventRow{}
	var ids []uint64
	for _, e := range list {
		c.after, e.cluster = e.cluster, hubName(e.cluster)
		row := c.rows[e.cluster]
		switch {
		case e.id == 0: // nothing is known of the cluster
			continue
		case !fits(s.Hub(), row.Exists()):
			c.without++
		case c.whole || !row.Exists() || row.ID != e.id || row.Labels != eventhub.Labels(labelsOf(e.labels)):
			was[e.cluster] = row
			ids = append(ids, e.id)
		}
		delete(c.rows, e.cluster)
	}
	slices.Sort(ids)
	found, err := r.fetch(ctx, c.tables, ids)
	if err != nil {
		return err
	}
	var records []command.Record
	for _, e := range found {
		cluster := hubName(e.cluster)
		row, err := s.Row(cluster)
		if err != nil {
			return err
		}
		next, old := e.hubEvent(), was[cluster]
		switch {
		case e.id > old.ID && row.ID >= e.id, holds(row, next): // the hub has it
			continue
		case e.id <= old.ID:
			next.If = entity.Condition{Given: true, Revision: old.Revision}
		case r.loaded && e.id < r.from:
			r.metrics.late.WithLabelValues("scan").Inc()
		}
		r.noteFlaw(e)
		records = append(records, command.Event{HubEvent: next})
	}
	c.pages, c.returned = c.pages+1, c.returned+len(list)+len(found)
	if len(list) == 0 {
		for cluster, row := range c.rows {
			if row.Exists() {
				records = append(records, command.EventForget{HubForget: entity.HubForget{Cluster: cluster, If: entity.Condition{Given: true, Revision: row.Revision}}})
			}
		}
	}
	if err := r.write(ctx, records); err != nil || len(list) > 0 {
		return err
	}
	r.endScan()
	return nil
}

func (r *reader) endScan() {
	c, now := r.scan, r.opts.Hub.Now()
	c.ended = true
	r.abort()
	if r.scanAt = now.Add(r.opts.Scan); !r.loaded {
		r.loaded, r.scanAt = true, now // polls may have left out events with lower ids than the rows that this scan has replaced
	}
	r.metrics.scan.Observe(now.Sub(c.began).Seconds())
	r.metrics.rows.Set(float64(c.returned))
	r.metrics.pages.Set(float64(c.pages))
	if r.flawed > 0 {
		r.opts.Hub.Logger.Warn("the event hub has shortened or wrapped events from MySQL", slog.Int("events", r.flawed),
			slog.Uint64("last_id", r.flaw.id), slog.String("cluster", hubName(r.flaw.cluster)), slog.String("reason", r.flaw.flaw()))
		r.flawed, r.flaw = 0, event{}
	}
	if c.without > 0 {
		r.opts.Hub.Logger.Error("the event hub is full, and lacks clusters that are in MySQL", slog.Int("missing", c.without), slog.Int("limit", entity.MaxHubClusters))
	}
}
