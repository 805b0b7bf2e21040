package query_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// TestScripts runs the scripts in testdata/scripts. They record what searches and feeds return, so a change of any result is a line
// in their diff. After an intended change, run the test with -rewrite. The commands:
//
//	new [analysis=N]          begins with an empty collection, in a log that knows that version of the analysis
//	settings [language=L] [popularity=THOUSANDTHS] [fields=(NAME:WEIGHT,…)] [links] [plain] [latest]
//	                          changes the settings of the search, or the analysis; each line is "WORDS = SYNONYM, SYNONYM"
//	write [pending]           applies the lines in one entry, and then indexes everything, unless it is to stay pending
//	index [items=N]           indexes all pending items, or one step of so many
//	analysis [to=N]           activates the capability for that version of the analysis
//	search [OPTION …]         searches for each line; see parseRequest
//	feed [OPTION …]           reads a feed for each line, which has only options
//
// The lines of write are below. An id such as a{3..5} stands for a3, a4 and a5.
//
//	item ID TITLE, or item ID {ATTRIBUTES}
//	delete ID
//	embed ID X,Y
//	view ID [TIMES [USER [DAYS AGO]]]
//	hide ID USER
//	filler [SUFFIX]           an item as large as all that an entry indexes, so that the following ones become pending
//
// Each read is made twice, and once more in a store without memory for caches. All three must give the same result.
func TestScripts(t *testing.T) {
	t.Parallel()
	datadriven.Walk(t, "testdata/scripts", func(t *testing.T, path string) {
		t.Parallel()
		s := &script{t: t}
		datadriven.RunTest(t, path, s.run)
	})
}

// script is the state of one file.
type script struct {
	t               *testing.T
	cached, starved *group
}

func (s *script) run(t *testing.T, d *datadriven.TestData) string {
	switch d.Cmd {
	case "new":
		s.begin(featuresOf(t, d, "analysis"))
	case "settings":
		s.write(command.Collection{Name: "default", Schema: parseSchema(t, d)})
	case "write":
		s.write(parseRecords(t, d.Input)...)
	case "analysis":
		s.each(func(g *group) { g.add(command.EncodeFeature(featuresOf(t, d, "to"))) })
	case "index":
		if d.HasArg("items") {
			var items uint64
			d.ScanArgs(t, "items", &items)
			s.write(command.Index{Most: items})
		}
	case "search", "feed":
		return s.read(t, d)
	default:
		d.Fatalf(t, "there is no command %q", d.Cmd)
	}

	s.each((*group).apply)
	if !d.HasArg("pending") && !d.HasArg("items") {
		s.each(func(g *group) { g.index(256) })
	}
	if n := s.cached.unindexed(); n > 0 {
		return fmt.Sprintf("%d pending", n)
	}
	return ""
}

// featuresOf returns the capabilities for the version of the analysis that an argument names, or for the latest one.
func featuresOf(t *testing.T, d *datadriven.TestData, argument string) ident.Capabilities {
	version := text.Latest.Number()
	d.MaybeScanArgs(t, argument, &version)
	return map[int]ident.Capabilities{
		1: ident.CapInteractions,
		2: ident.CapInteractions | ident.CapFinding | ident.CapChanges,
		3: ident.CapInteractions | ident.CapFinding | ident.CapChanges | ident.CapTitles,
		4: ident.CapInteractions | ident.CapFinding | ident.CapChanges | ident.CapTitles | ident.CapProse,
		5: ident.CapInteractions | ident.CapFinding | ident.CapChanges | ident.CapTitles | ident.CapProse | ident.CapSync,
	}[version]
}

func (s *script) begin(features ident.Capabilities) {
	s.cached, s.starved = newGroup(s.t, false), newGroupWithin(s.t, false, 1)
	s.each(func(g *group) {
		s.t.Cleanup(g.close)
		g.add(command.EncodeFeature(features))
	})
}

func (s *script) each(do func(*group)) {
	do(s.cached)
	do(s.starved)
}

func (s *script) write(records ...command.Record) {
	s.each(func(g *group) { g.write(records...) })
}

// read returns each line of the input, and its result below it.
func (s *script) read(t *testing.T, d *datadriven.TestData) string {
	var defaults []string
	for _, arg := range d.CmdArgs {
		defaults = append(defaults, arg.Key+"="+strings.Join(arg.Vals, ","))
	}

	var out strings.Builder
	for line := range strings.SplitSeq(d.Input, "\n") {
		r := parseRequest(t, defaults, line)
		result := r.printSearch
		if d.Cmd == "feed" {
			result = r.printFeed
		}

		first := result(s.cached)
		if again := result(s.cached); again != first {
			t.Errorf("%s: the second read gives\n%swhere the first gave\n%s", line, again, first)
		}
		if starved := result(s.starved); starved != first {
			t.Errorf("%s: without caches the result is\n%sand with them\n%s", line, starved, first)
		}
		fmt.Fprintf(&out, "> %s\n%s", line, first)
	}
	return out.String()
}

func parseSchema(t *testing.T, d *datadriven.TestData) entity.Schema {
	search := entity.DefaultSearch()
	d.MaybeScanArgs(t, "language", &search.Language)
	d.MaybeScanArgs(t, "popularity", &search.Popularity)
	var fields []string
	d.MaybeScanArgs(t, "fields", &fields)
	for _, field := range fields {
		name, weight, _ := strings.Cut(field, ":")
		search.Fields = append(search.Fields, entity.SearchField{Name: name, Weight: parseInt(t, weight)})
	}

	synonyms := map[string][]string{}
	for line := range strings.Lines(d.Input) {
		words, others, _ := strings.Cut(strings.TrimSpace(line), " = ")
		synonyms[words] = strings.Split(others, ", ")
	}

	schema := entity.DefaultCollection().Schema
	schema.Search, schema.Links = &search, d.HasArg("links")
	schema.Plain = d.HasArg("plain")
	if d.HasArg("latest") {
		schema.Analysis = text.Latest
	}
	var err error
	schema.Synonyms, err = entity.MakeSynonyms(synonyms)
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

func parseRecords(t *testing.T, input string) (records []command.Record) {
	for line := range strings.SplitSeq(input, "\n") {
		kind, rest, _ := strings.Cut(line, " ")
		pattern, rest, _ := strings.Cut(rest, " ")
		for _, id := range expandIDs(t, pattern) {
			records = append(records, parseRecord(t, kind, id, rest))
		}
	}
	return records
}

// expandIDs returns the ids that a pattern stands for. An underscore stands for a space.
func expandIDs(t *testing.T, pattern string) (ids []string) {
	pattern = strings.ReplaceAll(pattern, "_", " ")
	prefix, span, isRange := strings.Cut(strings.TrimSuffix(pattern, "}"), "{")
	if !isRange {
		return []string{pattern}
	}

	first, last, _ := strings.Cut(span, "..")
	for n := parseInt(t, first); n <= parseInt(t, last); n++ {
		ids = append(ids, fmt.Sprint(prefix, n))
	}
	return ids
}

func parseRecord(t *testing.T, kind, id, rest string) command.Record {
	switch kind {
	case "item":
		if !strings.HasPrefix(rest, "{") {
			rest = string(entity.AppendString([]byte(`{"title":`), rest)) + "}"
		}
		return command.Item{ID: id, Attrs: []byte(rest)}
	case "filler":
		return command.Item{ID: "filler" + id, Attrs: fmt.Appendf(nil, `{"text":%q}`, strings.Repeat("zzzz ", 4000))}
	case "delete":
		return command.Delete{ID: id}
	case "embed":
		return command.Embedding{Item: id, Vector: parseVector(t, rest)}
	case "hide":
		return command.HardNeg{Item: id, User: rest, Hide: true}
	case "view":
		words := append(strings.Fields(rest), "", "", "")
		times, daysAgo := parseInt(t, cmp.Or(words[0], "1")), parseInt(t, cmp.Or(words[2], "0"))
		at := now - int64(daysAgo)*(24*time.Hour).Milliseconds()
		return command.Signal{Item: id, Type: "view", Milli: 1000 * uint64(times), User: words[1], At: at}
	}
	t.Fatalf("there is no record %q", kind)
	return nil
}

func parseVector(t *testing.T, list string) (vector []byte) {
	for number := range strings.SplitSeq(list, ",") {
		x, err := strconv.ParseFloat(number, 32)
		if err != nil {
			t.Fatal(err)
		}
		vector = binary.LittleEndian.AppendUint32(vector, math.Float32bits(float32(x)))
	}
	return vector
}

func parseInt(t *testing.T, number string) int {
	n, err := strconv.Atoi(number)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
