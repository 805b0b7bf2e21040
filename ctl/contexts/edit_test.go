package contexts

import (
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

var addedContext = Context{Name: "new", Endpoints: []string{"http://n:1"}, Protected: true}

const addedLines = "  - name: new\n    endpoints: ['http://n:1']\n    protected: true\n"

// A context is added and removed without a change of any other line.
func TestContextEdit_KeepsTheLines(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ before, added, after string }{
		"at the end":         {"# mine\ncontexts:   # all\n\n  - {name: a,   endpoints: [x]} # first\n", addedLines, ""},
		"before another key": {"contexts:\n  - name: a\n    endpoints:\n      - x\n", addedLines, "\n# by day\ncurrent_context: a\n"},
		"not indented":       {"contexts:\n- name: a\n  endpoints: [x]\n", "- name: new\n  endpoints: ['http://n:1']\n  protected: true\n", "# - name: old\n"},
		"an empty list":      {"contexts:\n", addedLines, "version: 1\n"},
		"Windows":            {"contexts:\r\n  - {name: a, endpoints: [x]}\r\n", strings.ReplaceAll(addedLines, "\n", "\r\n"), ""},
	} {
		got, err := withContext([]byte(tc.before+tc.after), addedContext)
		if want := tc.before + tc.added + tc.after; err != nil || string(got) != want {
			t.Errorf("%s: %v\n%s\nwant:\n%s", name, err, got, want)
		}
		got, err = withoutContext(got, "new")
		if err != nil || string(got) != tc.before+tc.after {
			t.Errorf("%s, after the removal: %v\n%s", name, err, got)
		}
	}
}

var oddContextFiles = []string{
	"", "# kept", "version: 1 # kept", "contexts: [] # kept\n", "{contexts: [{name: a, endpoints: [x]}]} # kept\n",
	"# kept\ncontexts: [{name: a, endpoints: [x]}, {name: b, endpoints: [y]}]\n", "# kept\ncontexts:\n  -\n    name: a\n    endpoints: [x]\n...\n",
}

func TestContextEdit_TakesEveryStyle(t *testing.T) {
	t.Parallel()
	for _, text := range oddContextFiles {
		got, err := withContext([]byte(text), addedContext)
		if err == nil {
			got, err = withoutContext(got, "new")
		}
		if err != nil || text != "" && !strings.Contains(string(got), "# kept") {
			t.Errorf("%q: %v\n%s", text, err, got)
		}
	}
}

// Whatever the file, an edit fails or changes only its context.
func FuzzContextEdit(f *testing.F) {
	for _, text := range oddContextFiles {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = withoutContext([]byte(text), "a") // It must not panic.
		edited, err := withContext([]byte(text), addedContext)
		if err != nil || strings.TrimSpace(text) == "" {
			return
		}
		var before, after contextsFile
		_ = yaml.Unmarshal([]byte(text), &before) // withContext has read it.
		before.Contexts = append(before.Contexts, addedContext)
		if err := yaml.Unmarshal(edited, &after); err != nil || !reflect.DeepEqual(before, after) {
			t.Errorf("%v\n%s", err, edited)
		}
	})
}
