package replay

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

var record = flag.Bool("record", false, "append the new steps of the script to the recorded log, and their facts to the recorded states")

const (
	logFile    = "testdata/log.txt"
	statesFile = "testdata/states.txt"
	daemon     = "../../../daemon/"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func recordedLog(t *testing.T) []Step {
	t.Helper()
	steps, err := ParseLog(readFile(t, logFile))
	if err != nil {
		t.Fatal(err)
	}
	return steps
}

var played struct {
	sync.Once
	result Result
	err    error
}

// playedLog returns what this version makes of the recorded log.
func playedLog(t *testing.T) Result {
	t.Helper()
	steps := recordedLog(t)
	played.Do(func() { played.result, played.err = Play(steps) })
	if played.err != nil {
		t.Fatal(played.err)
	}
	return played.result
}

// appendRecording appends what the script has beyond the recorded log. It leaves the recorded lines as they are, so that a
// difference cannot be recorded away.
func appendRecording(t *testing.T) {
	steps := recordedLog(t)
	for i, step := range writeScript(t) {
		if i == len(steps) {
			steps = append(steps, step)
		} else if step.Name != steps[i].Name {
			t.Fatalf("step %d of the script is %q, but %q is recorded; add new steps at the end", i, step.Name, steps[i].Name)
		}
	}
	result, err := Play(steps)
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	for _, step := range steps {
		log.WriteString(step.String() + "\n")
	}
	states := readFile(t, statesFile)
	for _, fact := range result.Facts[strings.Count(states, "\n"):] {
		states += fact + "\n"
	}
	for name, text := range map[string]string{logFile: log.String(), statesFile: states} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLog_GivesTheRecordedStates(t *testing.T) {
	if *record {
		appendRecording(t)
	}
	have := playedLog(t).Facts
	want := strings.Split(strings.TrimSuffix(readFile(t, statesFile), "\n"), "\n")
	for i := range min(len(have), len(want)) {
		if have[i] != want[i] {
			t.Fatalf("this version would differ from the others in a cluster; undo the change, or make it depend on a new capability\nhave %s\nwant %s",
				have[i], want[i])
		}
	}
	if len(have) != len(want) {
		t.Errorf("the log gives %d facts, and %d are recorded", len(have), len(want))
	}
}

func TestLog_HasEveryKindAndCapability(t *testing.T) {
	t.Parallel()
	has := map[string]bool{command.ScopeEntry + " genesis": true} // the first step
	active := ident.CapBase | ident.CapFence                      // which are never activated
	for _, step := range recordedLog(t)[1:] {
		if step.Type != pb.EntryNormal {
			continue
		}
		e, err := command.Decode(step.Data)
		if err != nil {
			t.Fatalf("%s: %v", step.Name, err)
		}
		has[command.ScopeEntry+" "+e.Kind.String()] = true
		active |= e.Features
		for e.Kind == command.KindWrites && e.Writes.Len() > 0 {
			for records, _ := e.Writes.Next(); records.Next(); {
				kind := records.Kind()
				if kind == command.RecordItem && records.Item().Created != 0 {
					kind = command.RecordAgedItem
				}
				has[command.ScopeRecord+" "+kind.String()] = true
			}
		}
	}
	for _, k := range command.Kinds() {
		if !has[k.Scope+" "+k.Name] {
			t.Errorf("the recorded log lacks the %s %s", k.Scope, k.Name)
		}
	}
	if missing := ident.Supported &^ active; missing != 0 {
		t.Errorf("the recorded log does not activate %s", missing)
	}
}

// unreachable is the one refusal that needs more than four billion collections first.
const unreachable = "all ids of collections are used"

// Each place in package apply that refuses a record has its code and its text among the refusals of the log.
func TestLog_HasEveryRefusal(t *testing.T) {
	t.Parallel()
	var refusals []command.Refusal
	for _, ofStep := range playedLog(t).Refusals {
		refusals = append(refusals, ofStep...)
	}
	codes := codesOfCommand(t)
	places := refusalsOfApply(t)
	for _, place := range places {
		if place.format == "" {
			t.Errorf("%s: give the code and a constant format to one call, so that this test can find the refusal", place.at)
			continue
		}
		text := regexp.MustCompile(regexp.MustCompile(`%\w`).ReplaceAllString(regexp.QuoteMeta(place.format), ".*") + "$")
		matches := func(r command.Refusal) bool { return r.Code == codes[place.code] && text.MatchString(r.Detail) }
		if !slices.ContainsFunc(refusals, matches) && place.format != unreachable {
			t.Errorf("%s: the recorded log has no refusal %s %q", place.at, place.code, place.format)
		}
	}
	for name := range codes {
		if !slices.ContainsFunc(places, func(p refusalPlace) bool { return p.code == name }) {
			t.Errorf("no call in package apply has the code %s", name)
		}
	}
}

// inspect calls visit for each node in the source of a package of the daemon, without its tests.
func inspect(t *testing.T, pkg string, visit func(n ast.Node, at token.Position)) {
	t.Helper()
	files, err := filepath.Glob(daemon + pkg + "/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("package %s has %d files: %v", pkg, len(files), err)
	}
	set := token.NewFileSet()
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") || strings.HasPrefix(filepath.Base(name), "gen_") {
			continue
		}
		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			visit(n, set.Position(n.Pos()))
		}
	}
}

// stringOf returns the value of a string literal; empty for any other expression.
func stringOf(e ast.Expr) string {
	literal, ok := e.(*ast.BasicLit)
	if !ok {
		return ""
	}
	s, _ := strconv.Unquote(literal.Value)
	return s
}

// codesOfCommand returns the codes of refusals by the names of their constants.
func codesOfCommand(t *testing.T) map[string]string {
	codes := map[string]string{}
	inspect(t, "command", func(n ast.Node, _ token.Position) {
		if spec, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(spec.Names[0].Name, "Code") {
			codes[spec.Names[0].Name] = stringOf(spec.Values[0])
		}
	})
	return codes
}

// refusalPlace is a use of a code in package apply.
type refusalPlace struct {
	at     token.Position
	code   string // the name of its constant
	format string // the argument after the code; empty: there is none
}

func refusalsOfApply(t *testing.T) (places []refusalPlace) {
	formats := map[ast.Node]string{}
	inspect(t, "replication/apply", func(n ast.Node, at token.Position) {
		switch n := n.(type) {
		case *ast.CallExpr:
			if len(n.Args) >= 2 {
				formats[n.Args[0]] = stringOf(n.Args[1])
			}
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "command" && strings.HasPrefix(n.Sel.Name, "Code") {
				places = append(places, refusalPlace{at: at, code: n.Sel.Name, format: formats[n]})
			}
		}
	})
	return places
}
