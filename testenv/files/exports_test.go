//go:build soak && linux

package files

import (
	"encoding/csv"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv/postgres"
)

// export is a file with the flags that the manual names for it.
type export struct {
	file  string
	flags []string
}

func checkExports(t *testing.T, table []product, exports map[string]export) *member {
	m := newMember(t, thisVersion(t))
	for name, e := range exports {
		t.Run(name, func(t *testing.T) {
			m.load(t, "items", name, e.file, e.flags...)
			m.checkAgainst(t, name, table)
		})
	}
	return m
}

func output(t *testing.T, input, name string, args ...string) string {
	t.Helper()
	var errors strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", name, err, &errors)
	}
	return string(out)
}

// inserts returns the statement that fills the table, for a server in UTC with standard strings. The colours are JSON.
func inserts(table []product) string {
	literal := func(text string, isNull bool) string {
		if isNull {
			return "NULL"
		}
		return "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}

	var rows []string
	for _, p := range table {
		rows = append(rows, fmt.Sprintf("('%s', %s, %s, %s, %s)", p.id, literal(p.brand, false), literal(p.price(), p.cents == 0),
			literal(p.added.Format("2006-01-02 15:04:05.000"), p.added.IsZero()), literal(toJSON(p.colours), p.colours == nil)))
	}
	return "INSERT INTO products VALUES " + strings.Join(rows, ",\n") + ";"
}

func TestSoak_ExportsOfPostgreSQL(t *testing.T) {
	postgres.Start(t)
	table := drawTable()
	psql := func(zone, statements string, flags ...string) string {
		return output(t, "SET TIME ZONE '"+zone+"';\n"+statements, "psql", append(flags, "-Xq", "-v", "ON_ERROR_STOP=1")...)
	}
	psql("UTC", "CREATE TABLE products (id text, brand text, price numeric(9,2), added timestamptz, colours jsonb);"+inserts(table)+`
		CREATE VIEW arrays AS SELECT id, brand, price, added,
			CASE WHEN colours IS NOT NULL THEN ARRAY(SELECT jsonb_array_elements_text(colours)) END AS colours FROM products;`)

	list := []string{"--list", "colours"}
	styled := func(style, zone string, flags ...string) export {
		file := psql(zone, "SET DateStyle = '"+style+"'; TABLE arrays", "--csv")
		return export{file, slices.Concat(list, []string{"--notation", "times"}, flags)}
	}
	const local = "SELECT id, brand, price::money, added::timestamp, coalesce(colours, 'null') AS colours FROM products"
	checkExports(t, table, map[string]export{
		"csv-utc":     {psql("UTC", "COPY (TABLE arrays) TO STDOUT CSV HEADER"), list},
		"csv-america": {psql("America/Los_Angeles", "COPY (TABLE arrays) TO STDOUT CSV HEADER"), list},
		"psql-india":  {psql("Asia/Kolkata", "TABLE arrays", "--csv"), list},
		"text":        {psql("UTC", "COPY (TABLE arrays) TO STDOUT HEADER"), append([]string{"--escape", "backslash", "--quote", "none"}, list...)},
		"no-zone":     {psql("UTC", local, "--csv"), list},
		"local-time":  {psql("Asia/Tokyo", local, "--csv"), append([]string{"--time-zone", "Asia/Tokyo"}, list...)},
		"json-rows":   {psql("America/Los_Angeles", "SELECT row_to_json(a) FROM arrays a", "-At"), nil},
		"json-array":  {psql("UTC", "SELECT json_agg(p) FROM products p", "-At"), nil},

		"german":       styled("German", "Europe/Berlin"),
		"sql-mdy":      styled("SQL, MDY", "America/Chicago", "--time-zone", "America/Chicago", "--date-order", "mdy"),
		"sql-dmy":      styled("SQL, DMY", "Asia/Shanghai", "--time-zone", "Asia/Shanghai", "--date-order", "dmy"),
		"postgres-mdy": styled("Postgres, MDY", "America/New_York"),
		"postgres-dmy": styled("Postgres, DMY", "Asia/Kolkata", "--time-zone", "Asia/Kolkata"),
	})
}

func TestSoak_ExportsOfMariaDB(t *testing.T) {
	if _, err := exec.LookPath("mariadbd"); err != nil {
		t.Skip("MariaDB is not installed")
	}
	dir := t.TempDir()
	socket, common := "--socket="+filepath.Join(dir, "socket"), []string{"--no-defaults", "--user=root", "--datadir=" + filepath.Join(dir, "data")}
	output(t, "", "mariadb-install-db", append(common, "--auth-root-authentication-method=normal")...)
	serve(t, "mariadbd", append(common, socket, "--skip-networking", "--secure-file-priv="+dir)...)

	client := []string{"--no-defaults", socket, "--user=root", "--default-character-set=utf8mb4", "--batch", "--database=test"}
	until(t, func() error { return exec.Command("mariadb", append(client, "--execute=DO 1")...).Run() })
	query := func(statements string, flags ...string) string {
		return output(t, statements, "mariadb", append(client, flags...)...)
	}
	outfile := func(name, format string) string {
		path := filepath.Join(dir, name)
		query("SELECT * FROM products INTO OUTFILE '" + path + "' CHARACTER SET utf8mb4 " + format)
		text, err := os.ReadFile(path)
		must(t, err)
		return string(text)
	}

	table := drawTable()
	query(`SET sql_mode = 'NO_BACKSLASH_ESCAPES';
		CREATE TABLE products (id text, brand text, price decimal(9,2), added datetime(3), colours json) CHARACTER SET utf8mb4;` + inserts(table))

	flags := []string{"--list", "colours", "--escape", "backslash"}
	headless := append([]string{"--header", "id,brand,price,added,colours"}, flags...)
	const zeroDates = "SELECT id, brand, price, coalesce(added, '0000-00-00 00:00:00') AS added, colours FROM products"
	const nullTexts = "SELECT *, IF(id = 'p001', 'last one', NULL) AS remark FROM products"
	const objects = "SELECT JSON_OBJECT('id', id, 'brand', brand, 'price', price, 'added', added, 'colours', colours) FROM products"
	m := checkExports(t, table, map[string]export{
		"batch":       {query("SELECT * FROM products"), flags},
		"zero-dates":  {query(zeroDates), flags},
		"outfile":     {outfile("tabs", ""), headless},
		"outfile-csv": {outfile("commas", `FIELDS TERMINATED BY ',' OPTIONALLY ENCLOSED BY '"'`), headless},
		"json":        {query(objects, "--raw", "--skip-column-names"), nil},
	})

	m.load(t, "items", "remarks", query(nullTexts), append(flags, "--notation", "null")...)
	m.expect(t, "remarks", url.Values{"filter": {"remark:*"}}, table[1:2])
}

func TestSoak_ExportsOfMongoDB(t *testing.T) {
	table := drawTable()
	cells := func(p product) []string {
		return []string{"ObjectId(" + p.id + ")", `NumberDecimal("` + p.price() + `")`, `ISODate("` + p.added.Format(time.RFC3339Nano) + `")`, toJSON(p.colours)}
	}
	checkExports(t, table, map[string]export{
		"relaxed":   {extendedJSON(table, false), nil},
		"canonical": {extendedJSON(table, true), nil},
		"csv":       {notatedCSV(t, table, cells), []string{"--notation", "mongodb", "--list", "colours"}},
	})
}

func TestSoak_ExportsForSpreadsheets(t *testing.T) {
	table := drawTable()
	marked := func(before, after string) export {
		file := notatedCSV(t, table, func(p product) []string {
			return []string{before + p.id + after, p.price(), p.added.Format(time.RFC3339Nano), strings.Join(p.colours, "; ")}
		})
		return export{file, []string{"--notation", "spreadsheet", "--list", "colours", "--list-separator", ";"}}
	}
	checkExports(t, table, map[string]export{"apostrophes": marked("'", ""), "formulas": marked(`="`, `"`)})
}

// notatedCSV writes a table whose id, price, time and colours are those that cells returns. NULL is an empty cell.
func notatedCSV(t *testing.T, table []product, cells func(product) []string) string {
	rows := [][]string{{"id", "price", "added", "colours", "brand"}}
	for _, p := range table {
		row := append(cells(p), p.brand)
		if p.cents == 0 {
			row[1] = ""
		}
		if p.added.IsZero() {
			row[2] = ""
		}
		rows = append(rows, row)
	}

	var file strings.Builder
	must(t, csv.NewWriter(&file).WriteAll(rows))
	return file.String()
}
