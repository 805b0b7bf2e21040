package contexts

import (
	"strings"
	"testing"
)

func TestWithCurrent_ChangesNothingElse(t *testing.T) {
	const rest = "\ncontexts:\n    # the small one\n    - {name: stage,   endpoints: [a]}\n\n    - name: prod   # careful\n      endpoints: [b]\n"
	for _, tc := range []struct{ name, text, want string }{
		{"prod", "# mine\ncurrent_context:  stage   # by day\n" + rest, "# mine\ncurrent_context:  prod   # by day\n" + rest},
		{"prod", "current_context: 'a # b' # c" + rest, "current_context: prod # c" + rest},
		{"prod", "current_context: # none yet" + rest, "current_context: prod # none yet" + rest},
		{"prod", "---\n# mine\nversion: 1" + rest, "---\n# mine\ncurrent_context: prod\nversion: 1" + rest},
		{"prod", "version: 1\r\ncontexts: []\r\n", "current_context: prod\r\nversion: 1\r\ncontexts: []\r\n"},
		{"prod", "{contexts: []} # one line", "{current_context: prod, contexts: []} # one line"},
		{"prod", `{"contexts": [], "current_context": "a"}`, `{"contexts": [], "current_context": prod}`},
		{"a: #1", "current_context: stage" + rest, `current_context: "a: #1"` + rest},
	} {
		if got, err := withCurrent([]byte(tc.text), tc.name); err != nil || string(got) != tc.want {
			t.Errorf("%q becomes %q, %v; want %q", tc.text, got, err, tc.want)
		}
	}
	got, err := withCurrent([]byte("current_context:\n  stage"+rest), "prod")
	for _, want := range []string{"current_context: prod\n", "# the small one", "# careful"} {
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("a value on its own line: no %q in %q, %v", want, got, err)
		}
	}
	if got, err := withCurrent([]byte("current_context: &n stage\ncontexts: [{name: *n, endpoints: [a]}]"), "prod"); err == nil {
		t.Errorf("a context was renamed through an anchor: %q", got)
	}
}
