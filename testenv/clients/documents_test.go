//go:build soak && linux

package clients

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	guide            = "docs/build/clients.md"
	pythonReadme     = "ctl/client/python/README.md"
	typeScriptReadme = "ctl/client/typescript/README.md"

	// devEndpoint is the address of `tidald dev` in the READMEs.
	devEndpoint = "http://127.0.0.1:9501"
)

// blocks returns the code blocks of a page that are in a language.
func blocks(t testing.TB, page, language string) (all []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	must(t, err)
	for _, rest := range strings.Split(string(text), "\n```"+language+"\n")[1:] {
		code, _, _ := strings.Cut(rest, "\n```\n")
		all = append(all, code+"\n")
	}
	if len(all) == 0 {
		t.Fatalf("%s has no block in %s", page, language)
	}
	return all
}

// extractExamples saves the programs of the documents in the project. The blocks of a README are one program, apart from that
// for a web page, which is only type-checked.
func (in installation) extractExamples(t testing.TB) {
	t.Helper()
	isForPage := func(code string) bool { return strings.Contains(code, `"tidaldb/page"`) }
	scripts := blocks(t, typeScriptReadme, "ts")
	for name, code := range map[string][]string{
		"films.py": blocks(t, guide, "python"),
		"films.ts": blocks(t, guide, "ts"),
		"shop.py":  blocks(t, pythonReadme, "python"),
		"shop.ts":  slices.DeleteFunc(slices.Clone(scripts), isForPage),
		"page.ts":  {scripts[slices.IndexFunc(scripts, isForPage)]},
	} {
		write(t, filepath.Join(in.project, name), strings.Join(code, "\n"))
	}
}

// Each README prints what it says.
func (b bed) readmes(t *testing.T) {
	for page, command := range map[string][]string{pythonReadme: {b.python, "shop.py"}, typeScriptReadme: {"node", "shop.ts"}} {
		file := filepath.Join(b.project, command[1])
		code, err := os.ReadFile(file)
		must(t, err)
		write(t, file, strings.ReplaceAll(string(code), devEndpoint, b.plain.endpoints[0]))

		got := run(t, b.project, []string{"PAGE_KEY=" + shopKey}, command...)
		if want := strings.Join(blocks(t, page, "text"), ""); got != want {
			t.Errorf("the examples of %s printed\n%swant\n%s", page, got, want)
		}
	}
}

// The programs of the guide work with TLS and a key, although the first member is dead and the second loses a response. They keep
// the settings of a collection that exists.
func (b bed) guide(t *testing.T) {
	for collection, command := range map[string][]string{"films-py": {b.python, "films.py"}, "films-ts": {"node", "films.ts"}} {
		shop := b.secure.collection(t, collection)
		_, err := shop.Declare(t.Context(), api.Schema{Search: &api.SearchSettings{Language: "french"}})
		must(t, err)

		lossy := b.secure.proxy(t, 0, "/signals", func(n int, w http.ResponseWriter, forward forwarder) {
			response := forward()
			if n == 1 {
				hangUp()
			}
			response.sendTo(w)
		})
		endpoints := strings.Join([]string{deadEndpoint(t), lossy, b.secure.endpoints[0]}, ",")
		env := []string{"TIDAL_URL=" + endpoints, "TIDAL_KEY=" + shopKey, "TIDAL_CA=" + b.secure.authority, "NODE_EXTRA_CA_CERTS=" + b.secure.authority}
		if got, want := run(t, b.project, env, command...), "up Up\nheat Heat\n"; got != want {
			t.Errorf("%s printed %q, want %q", command, got, want)
		}

		settings, err := shop.Settings(t.Context())
		must(t, err)
		if language := settings.Search.Language; language != "french" {
			t.Errorf("%s has changed the language to %q", command, language)
		}
		wantViews(t, shop, "up", 1)
	}
}
