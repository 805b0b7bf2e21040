package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/closing"
)

// latestIndex is the usual name of the per-cluster index.
const latestIndex = "idx_namespace_name"

// index describes an index on cluster_events.
type index struct {
	name    string
	columns []string // "" for an expression
	hidden  bool     // INVISIBLE in MySQL, IGNORED in MariaDB: a query that names it fails
}

func (x index) beginsWith(columns ...string) bool {
	return len(x.columns) >= len(columns) && slices.Equal(x.columns[:len(columns)], columns)
}

// chooseIndex returns the name of the per-cluster index, or an error if a required index is missing.
func chooseIndex(all []index) (string, error) {
	var chosen, hidden string
	byID := false
	for _, x := range all {
		switch {
		case x.beginsWith("kubernetes", "event_id", "name"):
			byID = true
		case !x.beginsWith("kubernetes", "name", "event_id"):
		case x.hidden:
			hidden = x.name
		case chosen == "" || x.name == latestIndex:
			chosen = x.name
		}
	}
	switch {
	case chosen == "" && hidden != "":
		return "", fmt.Errorf("the index %q of cluster_events is invisible or ignored, and no other one is on (kubernetes,name,event_id)", hidden)
	case chosen == "":
		return "", errors.New("the table cluster_events lacks an index " + latestIndex + " on (kubernetes,name,event_id)")
	case !byID:
		return "", errors.New("the table cluster_events lacks an index on (kubernetes,event_id,name)")
	}
	return chosen, nil
}

// check inspects the schema to choose the index and time zone handling for later queries. It returns an error
// if a table is unreadable or a required index is missing.
func (d *database) check(ctx context.Context) error {
	// These queries report why a table cannot be read, whereas information_schema just omits it.
	if _, err := d.typeOf(ctx, "SELECT name, kubernetes, labels FROM clusters LIMIT 0"); err != nil {
		return err
	}
	created, err := d.typeOf(ctx, "SELECT created_at, event_id, kubernetes, name, kind, payload FROM cluster_events LIMIT 0")
	if err != nil {
		return err
	}
	d.wallClock = d.zone != nil && created != "TIMESTAMP"
	d.sameName, err = d.joinCondition(ctx)
	if err != nil {
		return err
	}

	all, err := d.indexes(ctx)
	if err == nil {
		d.byCluster, err = chooseIndex(all)
	}
	return err
}

// joinCondition returns the condition under which the event e belongs to the cluster c.
func (d *database) joinCondition(ctx context.Context) (string, error) {
	of := map[string]comparison{}
	err := query(ctx, d.in, func(r *sql.Rows) error {
		var table string
		var c comparison
		err := r.Scan(&table, &c.charset, &c.collation)
		of[strings.ToLower(table)] = c
		return err
	}, `SELECT table_name, character_set_name, collation_name FROM information_schema.columns
WHERE table_schema = DATABASE() AND table_name IN ('clusters', 'cluster_events') AND column_name = 'name'`)

	clusters, events := of["clusters"], of["cluster_events"]
	if err != nil || clusters == events {
		return "e.name = c.name", err
	}

	// MySQL rejects some pairs of collations as an illegal mix, and only uses an index for a comparison in that index's
	// collation. The names are therefore compared once in each column's collation.
	return "e.name = " + events.convert("c.name") + " AND c.name = " + clusters.convert("e.name"), nil
}

// comparison describes how MySQL compares a column's values. Both fields are null for a binary column.
type comparison struct{ charset, collation sql.NullString }

// convert returns an SQL expression that converts column to c's character set and collation.
func (c comparison) convert(column string) string {
	if !c.collation.Valid {
		return column
	}
	return fmt.Sprintf("CONVERT(%s USING %s) COLLATE %s", column, quoteName(c.charset.String), quoteName(c.collation.String))
}

// typeOf runs the query in text and returns its first column's database type.
func (d *database) typeOf(ctx context.Context, text string) (_ string, err error) {
	rows, err := d.in.QueryContext(ctx, text)
	if err != nil {
		return "", fmt.Errorf("query MySQL: %w", err)
	}
	defer closing.Into(&err, rows)
	types, err := rows.ColumnTypes()
	if err != nil {
		return "", fmt.Errorf("query MySQL: %w", err)
	}
	return types[0].DatabaseTypeName(), nil
}

// indexes lists the indexes on cluster_events. It reads the result columns by name, because they vary between
// servers and versions.
func (d *database) indexes(ctx context.Context) (all []index, err error) {
	err = query(ctx, d.in, func(r *sql.Rows) error {
		names, err := r.Columns()
		if err != nil {
			return err
		}
		values := make([]any, len(names))
		for i := range values {
			values[i] = new(sql.NullString)
		}
		if err := r.Scan(values...); err != nil {
			return err
		}
		row := map[string]string{}
		for i, name := range names {
			row[strings.ToLower(name)] = values[i].(*sql.NullString).String
		}
		if len(all) == 0 || all[len(all)-1].name != row["index_name"] {
			all = append(all, index{name: row["index_name"], hidden: row["is_visible"] == "NO" || row["ignored"] == "YES"})
		}
		x := &all[len(all)-1]
		x.columns = append(x.columns, strings.ToLower(row["column_name"]))
		return nil
	}, "SELECT * FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = 'cluster_events' ORDER BY index_name, seq_in_index")
	return all, err
}
