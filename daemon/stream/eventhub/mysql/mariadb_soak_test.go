//go:build soak

package mysql

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	dto "github.com/prometheus/client_model/go"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/stream/eventhub/eventstest"
)

// figures selects the load of the published figures, instead of a small part of it.
var figures = flag.Bool("figures", false, "measure with 100,000 clusters, rather than 5,000")

// copier is a hub that copies a control plane, step by step.
type copier struct {
	*Source
	hub *eventstest.Memory
	now func() time.Time
}

func newCopier(t testing.TB, p *controlPlane, now func() time.Time) *copier {
	t.Helper()
	c := &copier{hub: eventstest.New(1), now: now}
	o := p.opts
	o.Hub = eventhub.Options{
		State: func() (eventhub.State, error) { return c.hub, nil },
		Write: func(_ context.Context, write []byte) ([]command.Refusal, error) { return c.hub.Write(write, now()) },
		Term:  func() uint64 { return 1 }, Activate: func(context.Context) error { return nil },
		Now: now, Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
	var err error
	if c.Source, err = New(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.lead(0)
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// step does what is due, and returns how long nothing else is.
func (c *copier) step(t testing.TB) time.Duration {
	t.Helper()
	wait, err := c.round(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return wait
}

// rest does everything that is due.
func (c *copier) rest(t testing.TB) time.Duration {
	t.Helper()
	for {
		if wait := c.step(t); wait > 0 {
			return wait
		}
	}
}

// same fails the test unless the hub has the latest event of each cluster.
func (c *copier) same(t testing.TB, p *controlPlane) {
	t.Helper()
	rows, err := p.QueryContext(t.Context(), "SELECT c.name, MAX(e.event_id) FROM clusters c JOIN cluster_events e USING (kubernetes, name) WHERE c.kubernetes = 'prod' GROUP BY c.name")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	want, have := map[string]uint64{}, map[string]uint64{}
	for rows.Next() {
		var name string
		var id uint64
		if err := rows.Scan(&name, &id); err != nil {
			t.Fatal(err)
		}
		want[name] = id
	}
	for name, row := range c.hub.Clusters {
		if row.Exists() {
			have[name] = row.ID
		}
	}
	if !maps.Equal(want, have) {
		t.Errorf("MySQL has %d clusters, the hub %d, and they differ", len(want), len(have))
		for name, id := range want {
			if have[name] != id {
				t.Fatalf("for example %s: event %d, in the hub %d", name, id, have[name])
			}
		}
	}
}

// late returns how many late events were found by a poll, or by a scan.
func (c *copier) late(t testing.TB, by string) float64 {
	t.Helper()
	var m dto.Metric
	if err := c.metrics.late.WithLabelValues(by).Write(&m); err != nil {
		t.Fatal(err)
	}
	return m.GetCounter().GetValue()
}

func insert(cluster string) string {
	return fmt.Sprintf("INSERT IGNORE INTO clusters (kubernetes, name) VALUES ('prod', '%s'); INSERT INTO cluster_events (kubernetes, name, kind, payload) VALUES ('prod', '%[1]s', 'scaled', '{\"health\":\"degraded\",\"text\":\"one of three\"}')", cluster)
}

// A page must not read every event of its clusters. The plan depends on the character set of the connection, so it is that of the
// source. TIDAL_TEST_MYSQL is the DSN of another server, in which the test may make a database.
func TestSoak_Plan(t *testing.T) {
	var p *controlPlane
	if dsn := os.Getenv("TIDAL_TEST_MYSQL"); dsn != "" {
		p = otherServer(t, dsn)
	} else {
		p = newControlPlane(t)
		p.fill(t, 200, 20)
	}
	db, err := open(p.opts)
	if err != nil {
		t.Fatal(err)
	}
	defer db.pool.Close()
	if err := db.check(t.Context()); err != nil {
		t.Fatal(err)
	}
	checkPageCost(t, db)

	p.exec(t, "ALTER TABLE cluster_events DROP KEY idx_namespace_event")
	if err := db.check(t.Context()); err == nil || !strings.Contains(err.Error(), "(kubernetes,event_id,name)") {
		t.Errorf("without an index: %v", err)
	}
}

// otherServer returns a control plane with 200 clusters on another server.
func otherServer(t *testing.T, dsn string) *controlPlane {
	c, err := mysql.ParseDSN(dsn)
	if err != nil {
		t.Fatal(err)
	}
	c.MultiStatements = true
	connector, err := mysql.NewConnector(c)
	if err != nil {
		t.Fatal(err)
	}
	pool := sql.OpenDB(connector)
	conn, err := pool.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p := &controlPlane{Conn: conn, opts: Options{Addr: c.Addr, Database: "tidal_plan_test", User: c.User, Password: func() (string, error) { return c.Passwd, nil }, Kubernetes: "prod"}}
	t.Cleanup(func() {
		_, _ = conn.ExecContext(context.Background(), "DROP DATABASE tidal_plan_test")
		conn.Close()
		pool.Close()
	})
	p.exec(t, "CREATE DATABASE tidal_plan_test; USE tidal_plan_test; "+schema(t))
	for i := range 200 * 20 {
		p.exec(t, insert(fmt.Sprintf("db-%06d", i%200+1)))
	}
	p.exec(t, "ANALYZE TABLE clusters, cluster_events")
	return p
}

// While transactions commit in any order, the polls find every event. None appears below rewind_lower_bound.
func TestSoak_LateCommits(t *testing.T) {
	p := newControlPlane(t)
	p.fill(t, 100, 10)
	c := newCopier(t, p, time.Now)
	c.rest(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	var writers sync.WaitGroup
	committed := make([]int, 16)
	for w := range committed {
		conn, err := running(t).root.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.ExecContext(t.Context(), "USE "+p.opts.Database); err != nil {
			t.Fatal(err)
		}
		writers.Go(func() {
			defer conn.Close()
			for i := 0; ctx.Err() == nil; i++ {
				name := fmt.Sprintf("db-%06d", 1+w*6+i%6) // of this writer alone
				if _, err := conn.ExecContext(t.Context(), "BEGIN; "+insert(name)); err != nil {
					t.Errorf("insert: %v", err)
					return
				}
				if w == 0 && i == 0 { // on a busy machine, no short transaction may outlast a poll
					<-time.After(3 * p.opts.Poll)
				}
				<-time.After(time.Duration(rand.ExpFloat64() * float64(20*time.Millisecond))) // the transaction does something else
				if _, err := conn.ExecContext(t.Context(), "COMMIT"); err != nil {
					t.Errorf("commit: %v", err)
					return
				}
				committed[w]++
			}
		})
	}
	for ctx.Err() == nil {
		<-time.After(c.step(t))
	}
	writers.Wait()
	for range 2 {
		<-time.After(c.rest(t))
	}
	c.rest(t)
	c.same(t, p)
	total := 0
	for _, n := range committed {
		total += n
	}
	byPoll, byScan := c.late(t, "poll"), c.late(t, "scan")
	t.Logf("figure: %.0f of %d events became visible late; %.0f were only found by a scan", byPoll+byScan, total, byScan)
	if byPoll == 0 || byScan > 0 || c.hub.Head.Breaks > 0 {
		t.Errorf("%.0f late events found by polls and %.0f by scans, and %d below rewind_lower_bound; want some, 0 and 0", byPoll, byScan, c.hub.Head.Breaks)
	}
}

// A transaction is open for ten minutes, while others commit. Its event is found at once when it commits, and the bound has
// not passed it.
func TestSoak_TransactionOpenForTenMinutes(t *testing.T) {
	p := newControlPlane(t)
	p.fill(t, 100, 10)
	now := time.Now()
	c := newCopier(t, p, func() time.Time { return now })
	c.rest(t)
	other, err := running(t).root.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if _, err := other.ExecContext(t.Context(), "USE "+p.opts.Database+"; BEGIN; "+insert("late")); err != nil {
		t.Fatal(err)
	}
	defer other.ExecContext(context.Background(), "ROLLBACK") // without an effect, unless the test has failed
	var id uint64
	if err := other.QueryRowContext(t.Context(), "SELECT LAST_INSERT_ID()").Scan(&id); err != nil {
		t.Fatal(err)
	}
	for i := range 600 {
		if i%10 == 0 {
			p.exec(t, insert("db-000001"))
		}
		now = now.Add(time.Second)
		c.rest(t)
		if bound := c.hub.Head.Settled; bound > id {
			t.Fatalf("after %d s, rewind_lower_bound is %d, and the event %d is not committed", i, bound, id)
		}
	}
	if _, err := other.ExecContext(t.Context(), "COMMIT"); err != nil {
		t.Fatal(err)
	}
	now = now.Add(time.Second)
	c.rest(t)
	if row := c.hub.Clusters["late"]; row.ID != id || row.Health != entity.HealthDegraded || row.Text != "one of three" {
		t.Errorf("the hub has %+v", row)
	}
	c.same(t, p)
	now = now.Add(time.Second)
	c.rest(t)
	if h := c.hub.Head; h.Breaks != 0 || h.Settled <= id {
		t.Errorf("%+v: want the epoch of before, and a bound that moves again", h)
	}
}

// MySQL is restored from a backup, and assigns ids again. The hub then has what MySQL has, in another epoch.
func TestSoak_RestoredFromABackup(t *testing.T) {
	p := newControlPlane(t)
	p.fill(t, 1500, 10)
	now := time.Now()
	c := newCopier(t, p, func() time.Time { return now })
	c.rest(t)
	epoch, loaded := c.hub.Epoch(), c.hub.Head.Revision
	p.exec(t, "CREATE TABLE saved_clusters AS SELECT * FROM clusters; CREATE TABLE saved_events AS SELECT * FROM cluster_events")
	for i := range 50 {
		p.exec(t, insert(fmt.Sprintf("db-%06d", i+1)))
		p.exec(t, insert(fmt.Sprintf("new-%d", i)))
	}
	now = now.Add(time.Second)
	c.rest(t)
	c.same(t, p)
	if c.hub.Epoch() != epoch {
		t.Error("the epoch has changed without a restore")
	}
	p.exec(t, "DELETE FROM clusters; TRUNCATE cluster_events; INSERT INTO clusters SELECT * FROM saved_clusters; INSERT INTO cluster_events SELECT * FROM saved_events")
	p.exec(t, insert("db-000900"))
	now = now.Add(time.Second)
	c.rest(t)
	c.same(t, p)
	if e := c.hub.Epoch(); e.Breaks == 0 || e.Breaks > 20 {
		t.Errorf("epoch %s, want one of a few after %s", e, epoch)
	}
	if changes := c.hub.Head.Revision - loaded; changes > 250 {
		t.Errorf("the restore has changed %d rows, but at most 101 clusters differ", changes-100)
	}
	epoch = c.hub.Epoch()
	p.exec(t, insert("db-000901"))
	now = now.Add(time.Second)
	c.rest(t)
	c.same(t, p)
	if c.hub.Epoch() != epoch {
		t.Errorf("events after the restore change the epoch to %s", c.hub.Epoch())
	}
}

// seedQuery is how a page of a scan was read before: the latest events after a name. MySQL reads every event of the clusters.
const seedQuery = `SELECT e.event_id, e.name, e.kind, e.payload FROM
(SELECT name, MAX(event_id) AS event_id FROM cluster_events FORCE INDEX (` + latestIndex + `) WHERE kubernetes = ? AND name > ? GROUP BY name ORDER BY name LIMIT 1000) latest
JOIN cluster_events e ON e.event_id = latest.event_id ORDER BY e.name`

// Clusters with 100 events each: how long it takes to read all of them, and what a scan costs MySQL.
func TestSoak_FleetFigures(t *testing.T) {
	p := newControlPlane(t)
	clusters := 5_000
	if *figures {
		clusters = 100_000
	}
	began := time.Now()
	p.fill(t, clusters, 100)
	t.Logf("the server has %d clusters with 100 events each after %s", clusters, time.Since(began).Round(time.Second))
	now := time.Now()
	c := newCopier(t, p, func() time.Time { return now })
	began = time.Now()
	c.rest(t)
	t.Logf("figure: the first load took %s", time.Since(began).Round(10*time.Millisecond))
	c.same(t, p)
	runtime.GC()
	now = now.Add(c.opts.Scan)
	began = time.Now()
	c.rest(t)
	t.Logf("figure: a scan took %s", time.Since(began).Round(10*time.Millisecond))

	conn, err := c.db.pool.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	read := func() (n int) {
		t.Helper()
		err := query(t.Context(), conn, func(r *sql.Rows) error {
			var name string
			var value int
			err := r.Scan(&name, &value)
			n += value
			return err
		}, "SHOW SESSION STATUS LIKE 'Handler_read%'")
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	scan := &database{kubernetes: "prod", in: conn, byCluster: latestIndex, sameName: c.db.sameName}
	before := read()
	for after, more := "", true; more; {
		list, err := scan.page(t.Context(), after, pageClusters)
		if err != nil {
			t.Fatal(err)
		}
		if more = len(list) > 0; more {
			after = list[len(list)-1].cluster
		}
	}
	ours := read() - before
	const pages = 5 // of the old query, with 1,000 clusters; each reads as much as any other
	before = read()
	after := ""
	for range pages {
		err := query(t.Context(), conn, func(r *sql.Rows) error {
			var id uint64
			var kind, payload string
			return r.Scan(&id, &after, &kind, &payload)
		}, seedQuery, "prod", after)
		if err != nil {
			t.Fatal(err)
		}
	}
	old := (read() - before) * clusters / 1000 / pages
	t.Logf("figure: MySQL reads %d rows for a scan, and %d for the query that groups by name: %.3f times", ours, old, float64(ours)/float64(old))
	if float64(ours) > 0.05*float64(old) {
		t.Errorf("a scan reads %d rows, more than 0.05 times %d", ours, old)
	}
}
