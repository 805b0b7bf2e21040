//go:build soak && linux

package files

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/postgres"
)

// export is a file with the flags that the manual names for it.
type export struct {
	file  string
	flags []string
}

func checkExports(t *testing.T, table []product, exports map[string]export) {
	m := newMember(t, thisVersion(t))
	for name, e := range exports {
		t.Run(name, func(t *testing.T) {
			m.load(t, "items", name, e.file, e.flags...)
			m.checkAgainst(t, name, table)
		})
	}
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
	const objects = "SELECT JSON_OBJECT('id', id, 'brand', brand, 'price', price, 'added', added, 'colours', colours) FROM products"
	checkExports(t, table, map[string]export{
		"batch":       {query("SELECT * FROM products"), flags},
		"zero-dates":  {query(zeroDates), flags},
		"outfile":     {outfile("tabs", ""), headless},
		"outfile-csv": {outfile("commas", `FIELDS TERMINATED BY ',' OPTIONALLY ENCLOSED BY '"'`), headless},
		"json":        {query(objects, "--raw", "--skip-column-names"), nil},
	})
}

func TestSoak_ExportsOfMongoDB(t *testing.T) {
	table := drawTable()
	checkExports(t, table, map[string]export{"relaxed": {extendedJSON(table, false), nil}, "canonical": {extendedJSON(table, true), nil}})
}
