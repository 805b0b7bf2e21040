//go:build soak

package mysql

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/authtest"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// with returns the same control plane, as a hub with other options sees it.
func (p *controlPlane) with(change func(*Options)) *controlPlane {
	other := *p
	change(&other.opts)
	return &other
}

// The largest id is the same before and after the restore, and so is the latest id of each cluster.
func TestSoak_IDUsedAgain(t *testing.T) {
	p := newControlPlane(t)
	p.exec(t, insert("a")+";"+insert("b"))
	now := time.Now()
	c := newCopier(t, p, func() time.Time { return now })
	c.rest(t)
	now = now.Add(c.opts.Poll) // the poll after the first load sets rewind_lower_bound
	c.rest(t)
	epoch := c.hub.Epoch()
	p.exec(t, `TRUNCATE cluster_events; INSERT INTO cluster_events (kubernetes, name, kind, payload)
VALUES ('prod', 'a', 'lost', '{"health":"critical"}'), ('prod', 'b', 'lost', '{"health": "critical"}')`)
	now = now.Add(c.opts.Poll)
	c.rest(t)
	for _, name := range []string{"a", "b"} {
		if row := c.hub.Clusters[name]; row.Health != entity.HealthCritical {
			t.Errorf("after one poll, the hub has %+v", row)
		}
	}
	if c.hub.Epoch() == epoch {
		t.Error("the epoch is the same, so programs that read by id keep the lost events")
	}
	if reused, err := c.reader.reused(t.Context()); reused || err != nil {
		t.Errorf("without another restore: reused = %t, %v", reused, err)
	}
}

func TestSoak_OtherIndexes(t *testing.T) {
	p := newControlPlane(t)
	p.fill(t, 200, 5)
	hide := "IGNORED"
	if mysqld != "" {
		hide = "INVISIBLE"
		p.exec(t, "CREATE INDEX by_health ON cluster_events (kubernetes, (CAST(payload->>'$.health' AS CHAR(16))))")
	}
	copies := func() {
		t.Helper()
		c := newCopier(t, p, time.Now)
		c.rest(t)
		c.same(t, p)
	}
	p.exec(t, "CREATE INDEX by_kind ON cluster_events (kind(4), created_at DESC)")
	copies()

	p.exec(t, "ALTER TABLE cluster_events ALTER INDEX idx_namespace_name "+hide)
	if _, err := newCopier(t, p, time.Now).round(t.Context()); err == nil || !strings.Contains(err.Error(), `"idx_namespace_name" of cluster_events is invisible`) {
		t.Errorf("with an invisible index: %v", err)
	}
	for _, columns := range []string{"kubernetes, name, event_id DESC", "kubernetes, name DESC, event_id", "kubernetes, name(5), event_id", "kubernetes, name, event_id, kind"} {
		name := "`a``b?" + strings.Repeat("x", 60) + "`"
		p.exec(t, "CREATE INDEX "+name+" ON cluster_events ("+columns+")")
		copies()
		p.exec(t, "DROP INDEX "+name+" ON cluster_events")
	}
}

// The server is at +05:00, and the session that writes at -03:00.
func TestSoak_TimeZones(t *testing.T) {
	p := newControlPlane(t)
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		column string
		zone   *time.Location
		hour   int // in UTC
	}{
		{"DATETIME", nil, 7}, {"DATETIME", time.UTC, 12}, {"DATETIME", berlin, 10}, {"TIMESTAMP", nil, 15}, {"TIMESTAMP", berlin, 15},
	} {
		p.exec(t, "TRUNCATE cluster_events; ALTER TABLE cluster_events MODIFY created_at "+tc.column+"(3) NULL; "+insert("a"))
		p.exec(t, "SET time_zone = '-03:00'; UPDATE cluster_events SET created_at = '2026-07-01 12:00:00.250'; SET time_zone = DEFAULT")
		c := newCopier(t, p.with(func(o *Options) { o.TimeZone = tc.zone }), time.Now)
		c.rest(t)
		if got, want := time.UnixMilli(c.hub.Clusters["a"].At).UTC(), time.Date(2026, 7, 1, tc.hour, 0, 0, 250e6, time.UTC); !got.Equal(want) {
			t.Errorf("%+v: %s, want %s", tc, got, want)
		}
	}
}

func TestSoak_LongNamesAndBadRows(t *testing.T) {
	p := newControlPlane(t)
	long := strings.Repeat("語", 127)
	p.exec(t, "ALTER TABLE cluster_events MODIFY kind LONGTEXT NULL, MODIFY payload LONGTEXT NULL, MODIFY created_at DATETIME NULL")
	for _, name := range []string{long + "1", "good", "null", "huge", "twice"} {
		p.exec(t, insert(name))
	}
	p.exec(t, `UPDATE cluster_events SET kind = NULL, payload = NULL, created_at = NULL WHERE name = 'null';
UPDATE cluster_events SET kind = REPEAT('k', 2000000) WHERE name = 'huge';
UPDATE cluster_events SET payload = '{"a":1,"a":2}' WHERE name = 'twice'`)
	now := time.Now()
	c := newCopier(t, p, func() time.Time { return now })
	var log bytes.Buffer
	c.opts.Hub.Logger = slog.New(slog.NewTextHandler(&log, nil))
	c.rest(t)
	p.exec(t, insert(long+"2"))
	now = now.Add(c.opts.Poll)
	c.rest(t)
	if c.hub.Head.Clusters != 6 {
		t.Errorf("the hub has %d clusters, want 6", c.hub.Head.Clusters)
	}
	for name, row := range c.hub.Clusters {
		if err := entity.CheckID(name); err != nil || row.State != "" && !isObject([]byte(row.State)) {
			t.Errorf("%s with the state %s: %v", name, row.State, err)
		}
	}
	revision := c.hub.Head.Revision
	for range verifyEvery + 1 {
		now = now.Add(c.opts.Scan)
		c.rest(t)
	}
	if h := c.hub.Head; h.Revision != revision || h.Breaks != 0 {
		t.Errorf("scans have changed the hub from revision %d to %+v", revision, h)
	}
	if got := log.String(); !strings.Contains(got, "name has 382 bytes, limit 256") || strings.Count(got, "\n") != 2 {
		t.Errorf("want one line for the first load and one for the later name:\n%s", got)
	}
}

func TestSoak_RefusalsAreNamed(t *testing.T) {
	p := newControlPlane(t)
	p.exec(t, insert("a"))
	p.exec(t, fmt.Sprintf(`CREATE USER half IDENTIFIED BY 'it''s secret'; GRANT SELECT ON %s.clusters TO half;
CREATE USER everywhere IDENTIFIED BY 'it''s secret'; GRANT SELECT ON *.* TO everywhere`, p.opts.Database))
	ca, stranger := running(t).ca, authtest.NewCA(t, t.TempDir(), "stranger").File
	for _, tc := range []struct {
		want   string
		change func(*Options)
	}{
		{"wrong password", func(o *Options) { o.Password = func() (string, error) { return "another secret", nil } }},
		{`unknown database "absent", or`, func(o *Options) { o.Database = "absent" }},
		{`unknown database "absent";`, func(o *Options) { o.Database, o.User = "absent", "everywhere" }},
		{"missing table", func(o *Options) { o.Database, o.User = "mysql", "everywhere" }},
		{"missing grant", func(o *Options) { o.User = "half" }},
		{"not trusted", func(o *Options) { o.Verify = &Verify{CAFile: stranger, ServerName: "db.test"} }},
		{"not trusted", func(o *Options) { o.Verify = &Verify{ServerName: "db.test"} }},
		{"not trusted", func(o *Options) { o.Verify = &Verify{CAFile: ca, ServerName: "other.test"} }},
		{"not trusted", func(o *Options) { o.Verify = &Verify{CAFile: ca} }},
	} {
		c := newCopier(t, p.with(tc.change), time.Now)
		_, err := c.round(t.Context())
		c.publish(err)
		if got := c.Status().Error; !strings.Contains(got, tc.want) || strings.Contains(got, "secret") {
			t.Errorf("status: %q, want %q and no password", got, tc.want)
		}
	}
	c := newCopier(t, p.with(func(o *Options) { o.Verify = &Verify{CAFile: ca, ServerName: "db.test"} }), time.Now)
	c.rest(t)
	c.same(t, p)
}
