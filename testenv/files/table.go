package files

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// product is a row of the table. A zero price or time is NULL.
type product struct {
	id, brand string
	cents     int
	added     time.Time
	colours   []string // nil means NULL
}

var (
	brands  = []string{"Müller", "Salt & Stone", `The "Best", Ltd.`, "In/Out", "O'Neill"}
	colours = []string{"red", "dark blue", `12" green`, "black, matt"}
	// US daylight saving time starts on this day, so an export contains different UTC offsets.
	firstDay = time.Date(2025, 3, 9, 0, 0, 0, 0, time.UTC)
)

func drawTable() (table []product) {
	rng := rand.New(rand.NewPCG(1, 0))
	for i := range 200 {
		p := product{id: fmt.Sprintf("p%03d", i), brand: brands[rng.IntN(len(brands))]}
		if rng.IntN(8) > 0 {
			p.cents = 1 + rng.IntN(200_000)
		}
		if rng.IntN(8) > 0 {
			p.added = firstDay.Add(time.Duration(rng.IntN(4*72)) * (15*time.Minute + 250*time.Millisecond))
		}
		if rng.IntN(8) > 0 {
			p.colours = slices.DeleteFunc(slices.Clone(colours), func(string) bool { return rng.IntN(2) == 0 })
		}
		table = append(table, p)
	}
	return table
}

func (p product) price() string { return fmt.Sprintf("%d.%02d", p.cents/100, p.cents%100) }

func toJSON(v any) string {
	text, _ := json.Marshal(v) // The test data always marshals.
	return string(text)
}

// extendedJSON formats table as MongoDB Extended JSON, as mongoexport does.
func extendedJSON(table []product, canonical bool) string {
	type object = map[string]any
	var file strings.Builder
	for _, p := range table {
		document := object{"_id": object{"$oid": p.id}, "brand": p.brand, "colours": p.colours}
		if p.cents != 0 {
			document["price"] = object{"$numberDecimal": p.price()}
		}
		switch {
		case p.added.IsZero():
		case canonical:
			document["added"] = object{"$date": object{"$numberLong": fmt.Sprint(p.added.UnixMilli())}}
		default:
			document["added"] = object{"$date": p.added.Format(time.RFC3339Nano)}
		}
		file.WriteString(toJSON(document) + "\n")
	}
	return file.String()
}

// Row is a table row, exported for other packages' tests. A zero field means NULL.
type Row struct {
	ID, Brand, Price string
	Added            time.Time
	Colours          []string
}

// Rows returns the table.
func Rows() (rows []Row) {
	for _, p := range drawTable() {
		row := Row{ID: p.id, Brand: p.brand, Added: p.added, Colours: p.colours}
		if p.cents != 0 {
			row.Price = p.price()
		}
		rows = append(rows, row)
	}
	return rows
}

// MongoExport returns the first rows of the table as mongoexport writes them.
func MongoExport(rows int, canonical bool) string { return extendedJSON(drawTable()[:rows], canonical) }
