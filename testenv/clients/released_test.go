//go:build soak && linux

package clients

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/compat"
)

// The public APIs of the packages only grow. The generators in consumers turn a release's source into a program that uses every
// exported name, member and parameter. That program must pass the type checker, and run, with the packages of this tree. So a wider
// parameter type or an alias is compatible, and a removal, a narrower parameter type or a wider result type is not.
func (in installation) releasedAPIs(t *testing.T) {
	languages := []struct {
		name  string
		check func(t *testing.T, releasedPackage string) apiBreaks
		edits []apiEdit
	}{
		{"python", in.pythonBreaks, pythonEdits},
		{"typescript", in.typeScriptChecker(t), typeScriptEdits},
	}

	for _, language := range languages {
		packageOf := func(t *testing.T, commit string) string {
			return filepath.Join(compat.Source(t, commit), "ctl", "client", language.name)
		}

		t.Run(language.name+"/"+compat.Latest, func(t *testing.T) {
			breaks := language.check(t, packageOf(t, compat.Latest))
			for _, name := range slices.Sorted(maps.Keys(breaks)) {
				t.Errorf("%s is incompatible with the release: %s", name, breaks[name])
			}
		})

		t.Run(language.name+"/DetectsBreaks", func(t *testing.T) {
			edited := editedPackage(t, packageOf(t, compat.Latest), language.edits)
			breaks := language.check(t, edited)
			for _, edit := range language.edits {
				if message, isReported := breaks[edit.name]; isReported != edit.breaks {
					t.Errorf("%s: reported is %t, want %t: %s", edit.name, isReported, edit.breaks, message)
				}
			}
		})
	}
}

// apiBreaks maps each incompatible part of an API to the type checker's message.
type apiBreaks map[string]string

func (in installation) pythonBreaks(t *testing.T, releasedPackage string) apiBreaks {
	env := []string{"PYTHONPATH=" + filepath.Join(releasedPackage, "src"), "PYTHONDONTWRITEBYTECODE=1"}
	write(t, filepath.Join(in.project, "consumer.py"), run(t, "consumers", env, "python3", "generate.py"))

	breaks := in.typeCheck(t, "mypy", "--strict", "--python-executable", in.python, "consumer.py")
	if len(breaks) == 0 {
		run(t, in.project, nil, in.python, "consumer.py")
	}
	return breaks
}

// typeScriptChecker checks the types of the generator, and returns the TypeScript counterpart of pythonBreaks.
func (in installation) typeScriptChecker(t *testing.T) func(*testing.T, string) apiBreaks {
	tools := filepath.Join(in.sources, "typescript", "node_modules")
	tsc := []string{
		filepath.Join(tools, ".bin", "tsc"), "--strict", "--exactOptionalPropertyTypes", "--skipLibCheck", "--pretty", "false",
		"--module", "nodenext", "--target", "es2026",
	}

	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("consumers")))
	must(t, os.Symlink(tools, filepath.Join(dir, "node_modules")))
	run(t, dir, nil, slices.Concat(tsc, []string{"--types", "node", "--noEmit", "generate.mts"})...)

	return func(t *testing.T, releasedPackage string) apiBreaks {
		entryPoints := map[string]string{"index": "tidaldb", "page": "tidaldb/page"}
		command := slices.Clone(tsc)
		for name, specifier := range entryPoints {
			consumer := "consumer_" + name + ".ts"
			source := filepath.Join(releasedPackage, "src", name+".ts")
			write(t, filepath.Join(in.project, consumer), run(t, dir, nil, "node", "generate.mts", source, specifier))
			command = append(command, consumer)
		}

		breaks := in.typeCheck(t, command...)
		if len(breaks) == 0 {
			for name := range entryPoints {
				run(t, in.project, nil, "node", "consumer_"+name+".js")
			}
		}
		return breaks
	}
}

// consumerError matches the file, the line number and the message of an error from mypy or tsc.
var consumerError = regexp.MustCompile(`(?m)^(consumer\w*\.\w+)[:(](\d+)\S* error:? (.*)`)

// typeCheck runs a type checker on generated programs, and attributes each error to the name that ends the offending line.
func (in installation) typeCheck(t *testing.T, command ...string) apiBreaks {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = in.project
	out, err := cmd.CombinedOutput()
	diagnostics := consumerError.FindAllStringSubmatch(string(out), -1)
	if err != nil && len(diagnostics) == 0 {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}

	breaks := apiBreaks{}
	for _, match := range diagnostics {
		program, err := os.ReadFile(filepath.Join(in.project, match[1]))
		must(t, err)
		number, err := strconv.Atoi(match[2])
		must(t, err)

		line := strings.Split(string(program), "\n")[number-1]
		name := line[strings.LastIndexByte(line, ' ')+1:]
		breaks[name] = match[3]
	}
	return breaks
}

// apiEdit changes a copy of a release, so that this tree appears to have made the opposite change: a name that the edit adds has
// been removed. The edits apply to the last release, so they need attention only when that changes.
type apiEdit struct {
	name           string // the affected part of the API
	breaks         bool
	file, from, to string
}

var pythonEdits = []apiEdit{
	{"tidaldb.gone", true, "tidaldb/__init__.py", "__all__ = [", "gone = quote\n__all__ = ['gone',"},
	{"tidaldb.Collection.gone", true, "tidaldb/_sync.py", "def drop(", "def gone("},
	{"tidaldb.Collection.hide", true, "tidaldb/_sync.py", "def hide(self, user:", "def hide(self, renamed:"},
	{"tidaldb.Collection.delete_matching", true, "tidaldb/_sync.py", "filter: str)", "filter: str = '')"},
	{"tidaldb.Collection.get_item", true, "tidaldb/_sync.py", "types.ItemAnswer | None", "types.ItemAnswer"},
	{"tidaldb.AsyncCollection.search", true, "tidaldb/_async.py", "search(self, q: str", "search(self, q: str | complex"},
	{"tidaldb.LostError", true, "tidaldb/_errors.py", "LostError(TidalError)", "LostError(TidalError, KeyError)"},
	{"tidaldb.types.Signal.gone", true, "tidaldb/types.py", "    weight: NotRequired", "    gone: NotRequired"},
	{"tidaldb.types.SearchAnswer.gone", true, "tidaldb/types.py", "    relaxed:", "    gone:"},
	{"tidaldb.Collection.delete_items", false, "tidaldb/_sync.py", "ids: Iterable[Id]", "ids: list[str]"},
}

var typeScriptEdits = []apiEdit{
	{"gone", true, "page.ts", "export { quote }", "export { quote as gone }"},
	{"Collection.gone", true, "collection.ts", "async drop(", "async gone("},
	{"Collection.deleteMatching", true, "collection.ts", "deleteMatching(filter: string", `deleteMatching(filter = ""`},
	{"Collection.getItem", true, "collection.ts", "ItemAnswer<T> | undefined", "ItemAnswer<T>"},
	{"PageClient.hide", true, "page.ts", "hide(item: Id", "hide(item: Id | symbol"},
	{"Time", true, "types.ts", "type Time = Date", "type Time = symbol | Date"},
	{"Signal.gone", true, "types.ts", "  weight?:", "  gone?:"},
	{"SearchAnswer.relaxed", true, "types.ts", "  relaxed?:", "  relaxed:"},
	{"Collection.deleteItems", false, "collection.ts", "ids: Records<Id> & object", "ids: string[]"},
}

// editedPackage returns the directory of a copy of a package with the edits applied.
func editedPackage(t *testing.T, original string, edits []apiEdit) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(original)))

	for _, edit := range edits {
		file := filepath.Join(dir, "src", edit.file)
		text, err := os.ReadFile(file)
		must(t, err)
		if !strings.Contains(string(text), edit.from) {
			t.Fatalf("%s does not contain %q", edit.file, edit.from)
		}
		write(t, file, strings.Replace(string(text), edit.from, edit.to, 1))
	}
	return dir
}
