package runbooks

import (
	"errors"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

const checkout = `name: checkout-survives-a-lost-leader
load: ./shop-traffic.sh                  # runs beside the drill's own audited clients
probes:
  - {run: "curl -fsS localhost:8080/health", every: 200ms, may_fail_for: 2s}
limits: {pause: 2s, p99: 200ms, failed: 1%}
steps:
  - name: the leader dies
    run: tidalctl faults kill {leader}
    until: ["leader!={leader}"]
    within: 5s
  - hold: 30s
`

func inUTF16(text string, bigEndian bool) string {
	var out []byte
	for _, u := range utf16.Encode([]rune(text)) {
		if bigEndian {
			u = u<<8 | u>>8
		}
		out = append(out, byte(u), byte(u>>8))
	}
	return string(out)
}

func TestParseFile_ReadsWhatEditorsSave(t *testing.T) {
	want := File{
		Name: "checkout-survives-a-lost-leader", Load: "./shop-traffic.sh",
		Probes: []Probe{{Command: "curl -fsS localhost:8080/health", Every: 200 * time.Millisecond, MayFailFor: 2 * time.Second}},
		Limits: Limits{Pause: 2 * time.Second, P99: 200 * time.Millisecond, Failed: new(1.0)},
		Steps: []Step{
			{Name: "the leader dies", Command: "tidalctl faults kill {leader}", Until: []string{"leader!={leader}"}, Within: 5 * time.Second},
			{Hold: 30 * time.Second},
		},
	}
	for name, text := range map[string]string{
		"plain":                checkout,
		"byte order mark":      "\ufeff" + checkout,
		"CRLF":                 strings.ReplaceAll(checkout, "\n", "\r\n"),
		"CR":                   strings.ReplaceAll(checkout, "\n", "\r"),
		"UTF-16":               inUTF16("\ufeff"+checkout, false),
		"UTF-16, big-endian":   inUTF16("\ufeff"+checkout, true),
		"markers of documents": "---\n" + checkout + "---\n",
		"a line with a tab":    strings.Replace(checkout, "steps:\n", "steps:\n\t\n", 1),
		"spaces before units":  strings.NewReplacer("30s", "30 s", "1%", "1 %").Replace(checkout),
		"one condition":        strings.Replace(checkout, `["leader!={leader}"]`, "leader!={leader}", 1),
	} {
		if got, err := ParseFile([]byte(text), nil); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestParseFile_NamesTheLineAndTheRemedy(t *testing.T) {
	for _, tc := range []struct{ old, new, want string }{
		{"within:", "withn:", `line 10: unknown key "withn" in a step; did you mean within?`},
		{"within:", "timeout:", "did you mean within?"},
		{"limits:", "limit:", "line 5: unknown key \"limit\" in a drill; did you mean limits?"},
		{"pause: 2s", "max_pause: 2s", "did you mean pause?"},
		{"pause: 2s", "pause:2s", "a plain space must follow the colon"},
		{"may_fail_for", "may-fail-for", "line 4: unknown key \"may-fail-for\" in a probe; did you mean may_fail_for?"},
		{"leader!={leader}", "helthy", `line 9: unknown condition "helthy"; did you mean "healthy"?`},
		{"leader!={leader}", "leader != {leader}", `did you mean "leader!={leader}"?`},
		{"leader!={leader}", "leader=={leader}", `did you mean "leader={leader}"?`},
		{"leader!={leader}", "member={leader}:redy", `did you mean "member={leader}:ready"?`},
		{"leader!={leader}", "leader!={laeder}", "line 9: until: unknown placeholder {laeder}; did you mean {leader}?"},
		{"kill {leader}", "kill {LEADER}", "line 8: run: unknown placeholder {LEADER}; did you mean {leader}?"},
		{"kill {leader}", "kill {{leader}}", "single braces"},
		{"./shop-traffic.sh", "awk '{print}'", `write \{print} for the literal text`},
		{"./shop-traffic.sh", "./shop {duration}", "line 2: load: {duration} can only be used in a step"},
		{"./shop-traffic.sh", "! ./down.sh", "line 2: load: YAML treats the ! as a tag"},
		{"./shop-traffic.sh", "", "line 2: load has no value"},
		{"./shop-traffic.sh", "refused", "line 2: load: the check refuses it"},
		{`"leader!={leader}"`, "leader!={leader}", "line 9: invalid YAML"},
		{`"leader!={leader}"`, "“leader!={leader}”", "typographic quotes"},
		{`"curl -fsS localhost:8080/health"`, "“curl -fsS localhost:8080/health”", "line 4: run: replace the typographic quotes"},
		{"    within", "\twithin", "indent with spaces"},
		{"hold: 30s", "hold: 30", `line 11: hold is "30"; expected a duration with its unit`},
		{"hold: 30s", "hold: 3 0s", "expected a duration"},
		{"hold: 30s", "hold: -1s", "expected 1ms to 168h"},
		{"hold: 30s", "name: nothing", "line 11: the step does nothing"},
		{"1%", "0.01", "expected 0% to 100%"},
		{"1%", "NaN%", "expected 0% to 100%"},
		{"within: 5s", "run: ls", "line 10: run is already set on line 8"},
		{"checkout-survives-a-lost-leader", "../up", "line 1: name is"},
		{"steps:", "local: {members: 8}\nsteps:", "line 6: members is \"8\"; expected a whole number from 1 to 7"},
		{"30s\n", "30s\n---\nname: other\n", "a second document"},
		{"dies", "d\xefes", "line 7: this is not UTF-8 text"},
		{checkout, "```yaml\n" + checkout + "```\n", "line 1: invalid YAML: found character that cannot start any token; remove the lines with ```"},
		{"name: checkout", "name:\u00a0checkout", "a plain space must follow the colon"},
		{checkout, "# nothing\n", "the file is empty"},
		{checkout, "name: a\n", "the drill has no steps"},
	} {
		_, err := ParseFile([]byte(strings.Replace(checkout, tc.old, tc.new, 1)), func(command string) error {
			if command == "refused" {
				return errors.New("the check refuses it")
			}
			return nil
		})
		if _, ok := errors.AsType[*FileError](err); !ok || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("with %q: %v, want %q", tc.new, err, tc.want)
		}
	}
}

// A built-in drill, printed and read again, has the steps that it runs.
func TestFiles_AreTheBuiltInDrills(t *testing.T) {
	for _, f := range Files() {
		read, err := ParseFile(f.Marshal(), nil)
		if err != nil || !reflect.DeepEqual(read, f) {
			t.Fatalf("%s is read as %+v, %v", f.Marshal(), read, err)
		}
		got, err := read.Runbook().Plan(sample(), Args{})
		if err != nil {
			t.Fatal(err)
		}
		if f.Name == "rolling-restart" { // The built-in one has a step for each member of any cluster.
			continue
		}
		if want, _ := drill(f.Name).Plan(sample(), Args{}); !reflect.DeepEqual(got, want) {
			t.Errorf("the file of %s has the steps %+v, want %+v", f.Name, got, want)
		}
	}
}

func TestParseFile_ReadsTheExamplesOfTheManual(t *testing.T) {
	own, err := os.ReadFile("../deploy/github/drills/leader-dies.yaml")
	if err != nil {
		t.Fatal(err)
	}
	examples := [][]byte{own}
	for _, name := range []string{"../docs/operate/drills.md", "../docs/reference/drill-files.md"} {
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(page, -1)
		if len(blocks) == 0 {
			t.Errorf("%s has no example", name)
		}
		for _, block := range blocks {
			examples = append(examples, block[1])
		}
	}
	for _, text := range examples {
		if _, err := ParseFile(text, nil); err != nil {
			t.Errorf("%v in\n%s", err, text)
		}
	}
}

// Whatever is accepted can be written down again, and planned.
func FuzzParseFile(f *testing.F) {
	f.Add([]byte(checkout))
	f.Add([]byte("local: {members: 5, backup: 'a: b'}\nlimits: {pause: none}\nsteps:\n- &s\n  run: |\n    a #b\n    \\{c}\n- *s\n"))
	f.Add([]byte(inUTF16("\ufeffsteps: {run: é}", true)))
	for _, file := range Files() {
		f.Add(file.Marshal())
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := ParseFile(data, nil)
		if err != nil {
			if _, ok := errors.AsType[*FileError](err); !ok {
				t.Fatalf("%T: %v", err, err)
			}
			return
		}
		if again, err := ParseFile(file.Marshal(), nil); err != nil || !reflect.DeepEqual(again, file) {
			t.Fatalf("%+v is written as\n%s\nand read as %+v, %v", file, file.Marshal(), again, err)
		}
		_, _ = file.Runbook().Plan(sample(), Args{})
	})
}
