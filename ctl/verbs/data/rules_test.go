package data

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/daemon/api"
	conditions "github.com/tidaldb/tidal/daemon/model/filter"
)

// lateEvening is on another day in UTC, which is 2030-01-11T02:30:00Z.
var lateEvening = time.Date(2030, 1, 10, 21, 30, 0, 0, time.FixedZone("EST", -5*60*60))

func TestParseRuleTime(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"2030-02-01":             "2030-02-01T00:00:00Z",
		"2030-02-01 09:00":       "2030-02-01T09:00:00Z",
		"2030-02-01 09:00 UTC":   "2030-02-01T09:00:00Z",
		"2030-02-01T09:00+01:00": "2030-02-01T08:00:00Z",
		"now":                    "2030-01-11T02:30:00Z",
		"today":                  "2030-01-11T00:00:00Z",
		"tomorrow":               "2030-01-12T00:00:00Z",
		"7d":                     "2030-01-18T02:30:00Z",
		"09:00":                  "2030-01-11T09:00:00Z",
		"01:00":                  "2030-01-12T01:00:00Z",
	} {
		if got, err := parseRuleTime("--until", text, lateEvening); err != nil || got.Format(time.RFC3339) != want {
			t.Errorf("%s: got %v, %v; want %s", text, got, err, want)
		}
	}

	for _, text := range []string{"-1d", "7", "2030-02-30", "2030-02-01 09:00 CET"} {
		if got, err := parseRuleTime("--until", text, lateEvening); err == nil {
			t.Errorf("%s was accepted as %v", text, got)
		}
	}
}

func TestRuleFlags_ChangeOnlyTheirFields(t *testing.T) {
	t.Parallel()
	const stored = `{"query":"boots","until":"2030-02-01T00:00:00Z","pin":[{"id":"a","position":1}],"hide":["b"]}`
	for args, want := range map[string]string{
		"--until 2030-03-01":          `{"query":"boots","until":"2030-03-01T00:00:00Z","pin":[{"id":"a","position":1}],"hide":["b"]}`,
		"--unset until --unset hide":  `{"query":"boots","pin":[{"id":"a","position":1}]}`,
		"--pin x:1,y:2 --hide c,d":    `{"query":"boots","until":"2030-02-01T00:00:00Z","pin":[{"id":"x:1,y","position":2}],"hide":["c,d"]}`,
		"--replace --query= --hide c": `{"query":"","hide":["c"]}`,

		"":                         "nothing to change",
		"--until=":                 "use --unset until",
		"--unset pins":             "expected one of",
		"--unset pin --pin a:1":    "contradicts",
		"--pin 7":                  "expected ID:POSITION",
		"--pin a:0":                "--pin: is 0",
		"--pin b:1":                "which the rule also hides",
		"--from 2030-02-02":        "--until: 2030-02-01T00:00:00Z is not after from",
		"--unset query":            "needs --query, --filter or both",
		"--unset pin --unset hide": "would do nothing",
	} {
		got, err := editedRule(t, stored, strings.Fields(args))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}

// editedRule applies the flags in args to a rule. Both rules are JSON.
func editedRule(t *testing.T, stored string, args []string) (string, error) {
	t.Helper()
	var rule api.Rule
	if err := json.Unmarshal([]byte(stored), &rule); err != nil {
		t.Fatal(err)
	}

	var flags ruleFlags
	cmd := &cobra.Command{}
	flags.register(cmd)
	if err := cmd.ParseFlags(args); err != nil {
		t.Fatal(err)
	}

	edit, err := flags.parse(cmd.Flags().Changed, lateEvening)
	if err != nil {
		return "", err
	}
	rule = edit.applyTo(&rule)
	if err := checkRule(rule); err != nil {
		return "", err
	}
	encoded, err := json.Marshal(rule)
	return string(encoded), err
}

func TestRuleFields_AreThoseOfTheAPI(t *testing.T) {
	t.Parallel()
	var names []string
	for field := range reflect.TypeFor[api.Rule]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		names = append(names, name)
	}
	if !slices.Equal(names, ruleFields) {
		t.Errorf("a rule has the fields %v, but the commands handle %v", names, ruleFields)
	}
}

func TestIDFilters_MatchEveryIDWithinTheLimits(t *testing.T) {
	t.Parallel()
	ids := []string{"a|b,c", `"\`, "line\nbreak", "1..2", "*", "<é>"}
	for i := range 2500 {
		ids = append(ids, fmt.Sprint(i), fmt.Sprint("long-", i, strings.Repeat("x", 100)))
	}

	var matched []string
	for _, filter := range idFilters(slices.Concat(ids, ids)) {
		parsed, err := conditions.Parse(filter)
		if err != nil {
			t.Fatal(err)
		}
		if n := len(parsed[0].Values); n > 1000 || len(filter) > 64<<10 {
			t.Errorf("a filter has %d ids in %d bytes", n, len(filter))
		}
		matched = append(matched, parsed[0].Values...)
	}

	slices.Sort(ids)
	if !slices.Equal(matched, ids) {
		t.Errorf("the filters have %d ids, which differ from the %d given", len(matched), len(ids))
	}
}

func TestPinWarnings(t *testing.T) {
	t.Parallel()
	rule := api.Rule{Filter: "kind:boot"}
	for i, id := range []string{"shown", "gone", "sock", "dear", "rival", "later"} {
		rule.Pin = append(rule.Pin, api.Pin{ID: id, Position: i + 1})
	}
	cheapBoot := json.RawMessage(`{"kind":"boot","price":5}`)
	pinned := foundItems{attrs: map[string]json.RawMessage{
		"shown": cheapBoot, "rival": cheapBoot, "later": cheapBoot, "sock": []byte(`{"kind":"sock"}`), "dear": []byte(`{"kind":"boot","price":50}`),
	}}
	page := rulePreview{Filter: "kind:boot,price<10", Limit: 5, After: previewPage{Rules: []string{"sale"}, Results: []previewResult{{ID: "shown"}}}}

	want := []string{
		"pinned, but no such item exists: gone",
		"pinned, but left out by the rule's filter: sock",
		"pinned, but left out by the preview's filter: dear",
		"pinned, but overruled by another rule, or by a pin in the same --distinct group: rival",
	}
	if got := warningTexts(pinWarnings("sale", rule, page, pinned)); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}

	pinned.gaps = []string{"shard 2 did not respond"}
	if got := warningTexts(pinWarnings("sale", rule, page, pinned)); !slices.Equal(got, want[1:]) {
		t.Errorf("after an incomplete lookup, got %q\nwant %q", got, want[1:])
	}
}

func TestRuleLayout_FitsAnyTextInEightyColumns(t *testing.T) {
	t.Parallel()
	title := "\x1b[2J\n" + strings.Repeat("登山靴", 20)
	for _, id := range []string{"a\a", strings.Repeat("靴", 40) + "-red"} {
		for _, isASCII := range []bool{false, true} {
			results := slices.Repeat([]previewResult{{ID: id, Title: title, Mark: "down 99"}}, maxPreviewLimit)
			change := ruleChange{
				After:   &api.Rule{Query: new("\x1b[2J"), Hide: slices.Repeat([]string{"some-item"}, 30)},
				Preview: rulePreview{Before: previewPage{Results: results}, After: previewPage{Results: results}},
			}

			printer := output.Printer{Format: output.Format{Name: output.Table}, ASCII: isASCII}
			text, err := printer.Render(change.document("saved", printer.Clean))
			if err != nil {
				t.Fatal(err)
			}

			for line := range strings.Lines(string(text)) {
				if ansi.StringWidth(line) > 80 || strings.ContainsAny(line, "\x1b\a") {
					t.Fatalf("this line is too wide, or has a control character: %q", line)
				}
			}
			if n := strings.Count(string(text), "down 99"); n != 2*maxPreviewLimit {
				t.Errorf("%d marks are left in\n%s", n, text)
			}
			if strings.HasSuffix(id, "-red") && !strings.Contains(string(text), "-red") {
				t.Errorf("the id has lost its end in\n%s", text)
			}
		}
	}
}
