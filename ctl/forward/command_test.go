//go:build unix

package forward

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// script returns the target that runs a shell script with arguments.
func script(t *testing.T, o CommandOptions, text string, args ...string) Target {
	t.Helper()
	to, err := Command("f", append([]string{"sh", "-c", text, "sh"}, args...), o)
	must(t, err)
	return to
}

func TestCommand_GetsBatches(t *testing.T) {
	t.Parallel()
	line, err := encodeLines(someChanges(1))
	must(t, err)
	for _, tc := range []struct {
		options CommandOptions
		want    string
	}{{CommandOptions{BatchSize: 2}, "2 2 1"}, {CommandOptions{BatchBytes: 3 * len(line)}, "3 2"}, {CommandOptions{BatchBytes: 1}, "1 1 1 1 1"}} {
		var out strings.Builder
		tc.options.Output = &out
		must(t, Forwarder{Target: script(t, tc.options, "wc -l")}.Run(t.Context(), someChanges(5)))
		if got := strings.Join(strings.Fields(out.String()), " "); got != tc.want {
			t.Errorf("%+v: batches of %s, want %s", tc.options, got, tc.want)
		}
	}
}

func TestCommand_Fails(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		text         string
		changes      int
		want, output string
	}{
		{"true", 1, "did not read", ""},
		{"read -r line", 5000, "did not read", ""}, // more than a pipe holds
		{`cat >/dev/null; printf '%s %s\033[2J' "$TIDAL_FEED" "$1" >&2; exit 3`, 1, "sh: exit status 3", "f $(secret)\\x1b[2J\n"},
	} {
		var out strings.Builder
		err := script(t, CommandOptions{Output: &out}, tc.text, "$(secret)").send(t.Context(), someChanges(tc.changes))
		if err == nil || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "secret") || out.String() != tc.output {
			t.Errorf("%s: %v with the output %q, want %q and %q", tc.text, err, &out, tc.want, tc.output)
		}
	}
	err := script(t, CommandOptions{Timeout: time.Millisecond}, "exec sleep 600").send(t.Context(), someChanges(1))
	if err == nil || !strings.Contains(err.Error(), "did not finish within 1ms") {
		t.Errorf("a command that hangs: %v", err)
	}
	for _, argv := range [][]string{nil, {filepath.Join(t.TempDir(), "missing")}, {t.TempDir()}} {
		if _, err := Command("f", argv, CommandOptions{}); err == nil {
			t.Errorf("%q is accepted", argv)
		}
	}
}

func TestCommand_EndsWithItsChildren(t *testing.T) {
	t.Parallel()
	fifo := filepath.Join(t.TempDir(), "fifo")
	must(t, syscall.Mkfifo(fifo, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	to, done := script(t, CommandOptions{}, `sleep 600 >"$1" & wait`, fifo), make(chan error)
	go func() { done <- Forwarder{Target: to}.Run(ctx, someChanges(1)) }()
	child, err := os.Open(fifo) // returns when the child runs
	must(t, err)
	cancel()
	_, err = io.ReadAll(child) // returns when it has ended
	must(t, errors.Join(err, child.Close()))
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("Run: %v", err)
	}
}

// The feed gets each failure, and a rewind ends the attempts.
func TestForward_ReportsAFailingTarget(t *testing.T) {
	t.Parallel()
	rewound, b := errors.New("rewound"), span(1, 0, 1)
	var shown []string
	b.Failing = func(err error) error {
		shown = append(shown, err.Error())
		if len(shown) == 3 {
			return rewound
		}
		return nil
	}
	err := Forwarder{Target: script(t, CommandOptions{}, "exit 1")}.Run(t.Context(), stream{batches: []client.Batch{b}})
	if !errors.Is(err, rewound) || !slices.Equal(shown, slices.Repeat([]string{"sh: exit status 1"}, 3)) {
		t.Errorf("%v after %q", err, shown)
	}
}

func TestCommand_GetsTextAsItIs(t *testing.T) {
	t.Parallel()
	changes, file := someChanges(1), filepath.Join(t.TempDir(), "got")
	changes[0].Attrs = json.RawMessage(`{"t":"<\\\n$(x)é>"}`)
	must(t, script(t, CommandOptions{}, `cat >"$1"`, file).send(t.Context(), changes))
	got, err := os.ReadFile(file)
	if want := `{"id":"7f3a91c2-1-0","kind":"item","item":"i1","attrs":{"t":"<\\\n$(x)é>"}}` + "\n"; err != nil || string(got) != want {
		t.Errorf("%q (%v), want %q", got, err, want)
	}
}

// A program can have a time limit of its own. The batches stay small enough from one batch of the feed to the next.
func TestCommand_GetsSmallerBatchesAfterFailures(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	target := script(t, CommandOptions{Output: &out}, `n=$(wc -l); echo $n; [ $n -le 2 ] || exit 124`)

	failures := 0
	first := span(1, 0, 4)
	first.Failing = func(err error) error {
		failures++
		if failures > 5 {
			return err
		}
		return nil
	}
	second := span(1, 4, 8)
	second.Failing = first.Failing

	must(t, Forwarder{Target: target}.Run(t.Context(), stream{batches: []client.Batch{first, second}}))
	if got, want := strings.Join(strings.Fields(out.String()), " "), "4 4 2 2 2 2"; got != want {
		t.Errorf("batches of %s, want %s", got, want)
	}
}

func TestCommand_GetsHalfTheBatchAfterATimeout(t *testing.T) {
	t.Parallel()
	err := script(t, CommandOptions{Timeout: time.Millisecond}, "exec sleep 600").send(t.Context(), someChanges(8))

	var w window
	if !w.failed(err) || w.limit(8) != 4 {
		t.Errorf("after %v, the next batch has %d changes, want 4", err, w.limit(8))
	}
}
