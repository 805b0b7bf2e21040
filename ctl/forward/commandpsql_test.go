//go:build unix

package forward

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/postgres"
)

// The manual's example stores each change once and byte for byte, and fails while it cannot.
func TestCommand_TheManualsPsql(t *testing.T) {
	testenv.Long(t)
	postgres.Start(t)
	page, err := os.ReadFile("../../docs/build/forwarding.md")
	must(t, err)
	example := regexp.MustCompile("(?s)```sql\n(.*?)```\\s+```sh\ntidalctl feeds forward .*? -- (.*?)```").FindSubmatch(page)
	if example == nil {
		t.Fatal("the page has no example for PostgreSQL")
	}
	output := func(name string, args ...string) string {
		out, err := exec.Command(name, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
		return string(out)
	}
	argv := strings.Split(strings.TrimSuffix(output("sh", "-c", `printf '%s\n' `+string(example[2])), "\n"), "\n")
	to, err := Command("events", argv, CommandOptions{Output: t.Output()})
	must(t, err)

	texts := []string{`C:\new\table`, `\"`, "a\n\\.\nb", `\N`, "'); SELECT 1; --", "\x00\x01\x02\t\r", `a,"b"`, ":name é 日本 😀"}
	changes := someChanges(len(texts))
	for i, text := range texts {
		changes[i].Item = text
		changes[i].Attrs, err = json.Marshal(map[string]string{"title": text})
		must(t, err)
	}
	if err := to.send(t.Context(), changes); err == nil {
		t.Error("the changes count as stored without a table")
	}
	output("psql", "-X", "-c", string(example[1]))
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	f := Forwarder{Target: to, Report: func(_ string, err error) { cancel(err) }}
	must(t, f.Run(ctx, changes[:3]))
	must(t, f.Run(ctx, changes))
	want, err := encodeLines(changes)
	must(t, err)
	if got := output("psql", "-XAt", "-c", "SELECT change FROM changes ORDER BY n"); got != string(want) {
		t.Errorf("the table has\n%swant\n%s", got, want)
	}
}
