package contexts

import (
	"strings"
	"testing"
)

func TestWithEndpoints_KeepsTheRestOfTheFile(t *testing.T) {
	endpoints := []string{"https://a:1", "https://[::1]:2"}
	const plain = "contexts:\r\n  - name: other\r\n    endpoints: [x]\r\n\r\n  - name: prod\r\n    endpoints:   [old]   # ours\r\n"
	got, err := withEndpoints([]byte(plain), "prod", endpoints)
	if want := strings.Replace(plain, "[old]", "['https://a:1', 'https://[::1]:2']", 1); err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}

	const block = "contexts:\n  - name: prod # ours\n    endpoints:\n      - old\n    protected: true\n"
	got, err = withEndpoints([]byte(block), "prod", endpoints)
	for _, want := range append(endpoints, "# ours", "protected: true") {
		if err != nil || !strings.Contains(string(got), want) || strings.Contains(string(got), "old") {
			t.Errorf("got %q, %v; want %q in it", got, err, want)
		}
	}
}
