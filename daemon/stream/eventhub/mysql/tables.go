package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/base/closing"
)

// database implements tables.
type database struct {
	pool       *sql.DB
	kubernetes string
	in         querier        // pool, or a transaction
	zone       *time.Location // of DATETIME values; nil: that of the server

	// check sets these.
	byCluster string // the name of the index by cluster
	sameName  string // the condition that joins the event e to its cluster c
	wallClock bool   // created_at is a DATETIME in zone
}

// querier is what *sql.DB and *sql.Tx have in common.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// query calls visit for each row of a result.
func query(ctx context.Context, in querier, visit func(*sql.Rows) error, text string, args ...any) (err error) {
	rows, err := in.QueryContext(ctx, text, args...)
	if err != nil {
		return fmt.Errorf("query MySQL: %w", err)
	}
	defer closing.Into(&err, rows)
	for rows.Next() {
		if err := visit(rows); err != nil {
			return fmt.Errorf("read a row of MySQL: %w", err)
		}
	}
	return rows.Err()
}

func (d *database) highest(ctx context.Context) (id uint64, err error) {
	err = query(ctx, d.in, func(r *sql.Rows) error { return r.Scan(&id) },
		"SELECT COALESCE(MAX(event_id), 0) FROM cluster_events WHERE kubernetes = ?", d.kubernetes)
	return id, err
}

// within returns a condition on event_id.
func within(spans []span) string {
	var b strings.Builder
	for i, s := range spans {
		if i > 0 {
			b.WriteString(" OR ")
		}
		fmt.Fprintf(&b, "event_id BETWEEN %d AND %d", s.from, s.to)
	}
	return "(" + b.String() + ")"
}

func (d *database) inserted(ctx context.Context, spans []span) (ids []uint64, err error) {
	tx, err := d.pool.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadUncommitted, ReadOnly: true})
	if err != nil {
		return nil, fmt.Errorf("query MySQL: %w", err)
	}
	defer func() { _ = tx.Rollback() }() // nothing was written
	err = query(ctx, tx, func(r *sql.Rows) error {
		var id uint64
		err := r.Scan(&id)
		ids = append(ids, id)
		return err
	}, "SELECT event_id FROM cluster_events WHERE kubernetes = ? AND "+within(spans)+" ORDER BY event_id", d.kubernetes)
	return ids, err
}

func (d *database) committed(ctx context.Context, spans []span, visit func(latest)) error {
	return query(ctx, d.in, func(r *sql.Rows) error {
		var e latest
		err := r.Scan(&e.id, &e.cluster)
		visit(e)
		return err
	}, "SELECT event_id, COALESCE(name, '') FROM cluster_events WHERE kubernetes = ? AND "+within(spans)+" ORDER BY event_id", d.kubernetes)
}

func (d *database) events(ctx context.Context, ids []uint64) (all []event, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	var list strings.Builder
	for i, id := range ids {
		if i > 0 {
			list.WriteByte(',')
		}
		list.WriteString(strconv.FormatUint(id, 10))
	}
	// The server converts a TIMESTAMP exactly, and a DATETIME as if it were in the zone of the session. Another zone is applied
	// here, because a server knows the names of zones only if somebody has loaded their tables.
	at := "CAST(UNIX_TIMESTAMP(e.created_at) * 1000 AS SIGNED)"
	if d.wallClock {
		at = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01 00:00:00', e.created_at) DIV 1000"
	}
	err = query(ctx, d.in, func(r *sql.Rows) error {
		var e event
		err := r.Scan(&e.id, &e.cluster, &e.kind, &e.at, &e.payload, &e.labels)
		if d.wallClock {
			e.at = inZone(e.at, d.zone)
		}
		all = append(all, e)
		return err
	}, `SELECT e.event_id, c.name, COALESCE(e.kind, ''), COALESCE(`+at+`, 0), e.payload, c.labels
FROM cluster_events e JOIN clusters c ON c.kubernetes = ? AND `+d.sameName+`
WHERE e.kubernetes = ? AND e.event_id IN (`+list.String()+`) ORDER BY e.event_id`, d.kubernetes, d.kubernetes)
	return all, err
}

// page lets MySQL match events to clusters, because only it knows which names its collations treat as equal. The
// subquery reads one index entry per cluster. Without FORCE INDEX, MySQL may prefer the index by id, and read
// every event for each cluster. Without the name in ORDER BY, it sorts each cluster's events.
func (d *database) page(ctx context.Context, after string, limit int) (all []latest, err error) {
	text := `SELECT c.name, c.labels, COALESCE((
  SELECT e.event_id FROM cluster_events e FORCE INDEX (` + quoteName(d.byCluster) + `)
  WHERE e.kubernetes = ? AND ` + d.sameName + ` ORDER BY e.name DESC, e.event_id DESC LIMIT 1), 0)
FROM clusters c WHERE c.kubernetes = ? AND c.name > ? ORDER BY c.name LIMIT ` + strconv.Itoa(limit)

	err = query(ctx, d.in, func(r *sql.Rows) error {
		var e latest
		err := r.Scan(&e.cluster, &e.labels, &e.id)
		all = append(all, e)
		return err
	}, text, d.kubernetes, d.kubernetes, after)
	return all, err
}

// quoteName quotes an SQL identifier.
func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func (d *database) snapshot(ctx context.Context) (tables, func(), error) {
	tx, err := d.pool.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
	if err != nil {
		return nil, nil, fmt.Errorf("query MySQL: %w", err)
	}
	done := func() { _ = tx.Rollback() } // nothing was written
	frozen := *d
	frozen.in = tx
	return &frozen, done, nil
}
