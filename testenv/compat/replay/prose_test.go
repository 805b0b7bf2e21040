package replay

import (
	"bytes"
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/testenv"
)

// Once the log uses notes, the digest covers no detail of a refusal, and each note goes when its record does.
func TestState_HasProseOnlyInNotes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	steps := recordedLog(t)
	for _, last := range []string{"notes parts refusals", "notes parts sources are evicted", steps[len(steps)-1].Name} {
		end := slices.IndexFunc(steps, func(s Step) bool { return s.Name == last })
		p, err := play(steps[:end+1])
		if err != nil || end < 0 {
			t.Fatalf("play until %q, step %d: %v", last, end, err)
		}
		var details []string
		for step, refusals := range p.Refusals {
			for _, r := range refusals {
				if r.Detail == "" {
					t.Errorf("%s: refusal %d has lost its detail", step, r.Record)
				}
				// Sources of the phase before keep their details until they advance.
				if last != "notes parts refusals" || !strings.Contains(r.Detail, `"year"`) {
					details = append(details, r.Detail)
				}
			}
		}
		view := p.stores[0].NewView()
		notes := 0
		lower, upper := entity.AllBounds()
		err = view.Scan(lower, upper, func(key, value []byte) error {
			_, primary := entity.SumOf(key)
			for _, detail := range details {
				if primary && bytes.Contains(value, []byte(detail)) {
					t.Errorf("after %q, the digest covers %q under the key %x", last, detail, key)
				}
			}
			if !bytes.Equal(key, entity.NoteKey(key[1:])) {
				return nil
			}
			notes++
			_, exists, err := view.Get(key[1:])
			if !exists {
				t.Errorf("after %q, the note %x has no record", last, key)
			}
			return err
		})
		if err != nil || notes == 0 {
			t.Errorf("after %q, the state has %d notes: %v", last, notes, err)
		}
		if err := view.Close(); err != nil {
			t.Error(err)
		}
		if err := p.close(); err != nil {
			t.Error(err)
		}
	}
}

func TestRepetition_GetsTheSameDetails(t *testing.T) {
	t.Parallel()
	refusals := playedLog(t).Refusals
	for step, again := range refusals {
		first, repeated := strings.CutSuffix(step, ", repeated")
		if repeated && !slices.Equal(again, refusals[first]) {
			t.Errorf("%s: %v, but first %v", step, again, refusals[first])
		}
	}
	again, first := refusals["notes the receipt of the phase before"], refusals["finding a receipt that outlives the phase"]
	if len(first) == 0 || !slices.Equal(again, first) {
		t.Errorf("a receipt from before the notes gives %v, but first %v", again, first)
	}
}

// deciding are the packages of the daemon whose results are stored in the replicated state.
var deciding = []string{"command", "fields", "index/postings", "index/vector", "model/entity", "model/shard", "model/text", "replication/apply"}

// No log can have every text, so the code that decides the state must not use what a newer Go or a newer library changes: the
// tables of Unicode, and the stemmers. Package text has its own tables, and its tests have their sums.
func TestState_DependsOnNothingThatIsUpdated(t *testing.T) {
	t.Parallel()
	const stemmers = "github.com/blevesearch/snowballstem v0.9.0\n"
	if !strings.Contains(readFile(t, "../../../go.mod"), stemmers) {
		t.Errorf("go.mod must have %sAnother version of the stemmers needs a new version of the analysis, with a capability.", stemmers)
	}
	byUnicode := []string{"ToLower", "ToUpper", "ToTitle", "EqualFold", "Fields", "FieldsSeq", "TrimSpace", "Quote", "AppendQuote", "IsPrint", "IsGraphic"}
	for _, pkg := range deciding {
		inspect(t, pkg, func(n ast.Node, at token.Position) {
			switch n := n.(type) {
			case *ast.ImportSpec:
				path := stringOf(n.Path)
				if strings.HasPrefix(path, "golang.org/x/text") || path == "regexp" || strings.Contains(path, "json") {
					t.Errorf("%s: the results of %s can change with its version", at, path)
				}
			case *ast.SelectorExpr:
				from, ok := n.X.(*ast.Ident)
				if !ok {
					return
				}
				tables := from.Name == "unicode" && n.Sel.Name != "IsControl" // Unicode guarantees that the control characters stay.
				if tables || slices.Contains([]string{"strings", "bytes", "strconv"}, from.Name) && slices.Contains(byUnicode, n.Sel.Name) {
					t.Errorf("%s: %s.%s depends on the version of Unicode", at, from.Name, n.Sel.Name)
				}
			}
		})
	}
}
