//go:build soak

package mysql

import (
	"database/sql"
	"fmt"
	"testing"
	"time"
)

// checkPageCost fails the test if a page reads more than a few index entries for each of its clusters.
func checkPageCost(t *testing.T, db *database) {
	t.Helper()
	const clusters, readsPerCluster = 100, 5

	conn, err := db.pool.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	onConn := *db
	onConn.in = conn

	indexReads := func() (total int) {
		err := query(t.Context(), conn, func(r *sql.Rows) error {
			var name string
			var count int
			err := r.Scan(&name, &count)
			total += count
			return err
		}, "SHOW SESSION STATUS WHERE variable_name IN ('Handler_read_key', 'Handler_read_next', 'Handler_read_prev')")
		if err != nil {
			t.Fatal(err)
		}
		return total
	}

	before := indexReads()
	page, err := onConn.page(t.Context(), "", clusters)
	if err != nil || len(page) != clusters {
		t.Fatalf("the page has %d clusters: %v", len(page), err)
	}
	if reads := indexReads() - before; reads > clusters*readsPerCluster {
		t.Errorf("a page of %d clusters read %d index entries", clusters, reads)
	}
}

// The hub has the result of MySQL's own join, after the first load and after later scans.
func TestSoak_Collations(t *testing.T) {
	const (
		exact  = "utf8mb4 COLLATE utf8mb4_bin"
		loose  = "utf8mb4 COLLATE utf8mb4_general_ci"
		latin1 = "latin1 COLLATE latin1_swedish_ci"
	)
	for i, tc := range []struct{ clusters, events string }{
		{exact, exact}, {loose, loose}, {loose, exact}, {exact, loose}, {loose, latin1},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			p := newControlPlane(t)
			p.exec(t, "ALTER TABLE clusters CONVERT TO CHARACTER SET "+tc.clusters)
			p.exec(t, "ALTER TABLE cluster_events CONVERT TO CHARACTER SET "+tc.events)
			p.fill(t, 200, 20)
			p.exec(t, `INSERT INTO clusters (kubernetes, name) VALUES ('prod', 'orders'), ('prod', 'Search'), ('prod', 'resume'), ('prod', 'mail');
INSERT INTO cluster_events (kubernetes, name, kind, payload) VALUES ('prod', 'orders', 'a', '{}'), ('prod', 'Orders', 'b', '{}'),
  ('prod', 'Search', 'c', '{}'), ('prod', 'résumé', 'd', '{}'), ('prod', 'mail ', 'e', '{}')`)

			now := time.Now()
			c := newCopier(t, p, func() time.Time { return now })
			c.rest(t)
			c.same(t, p)

			p.exec(t, `INSERT INTO cluster_events (kubernetes, name, kind, payload) VALUES ('prod', 'SEARCH', 'f', '{}')`)
			for _, wait := range []time.Duration{c.opts.Poll, c.opts.Scan} {
				now = now.Add(wait)
				c.rest(t)
				c.same(t, p)
			}

			db, err := open(p.opts)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = db.pool.Close() }()
			if err := db.check(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkPageCost(t, db)
		})
	}
}

// MySQL refuses to compare columns with two different case-insensitive collations, such as the defaults of 5.7 and 8.0.
func TestSoak_CollationsThatMySQLCannotMix(t *testing.T) {
	p := newControlPlane(t)
	p.exec(t, "ALTER TABLE clusters CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci")
	p.exec(t, "ALTER TABLE cluster_events CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci")
	p.fill(t, 200, 20)
	p.exec(t, `INSERT INTO clusters (kubernetes, name) VALUES ('prod', 'orders');
INSERT INTO cluster_events (kubernetes, name, kind, payload) VALUES ('prod', 'Orders', 'a', '{}')`)

	db, err := open(p.opts)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.pool.Close() }()
	if err := db.check(t.Context()); err != nil {
		t.Fatal(err)
	}
	checkPageCost(t, db)

	c := newCopier(t, p, time.Now)
	c.rest(t)
	if row := c.hub.Clusters["orders"]; !row.Exists() {
		t.Error("the hub lacks the cluster orders")
	}
}
