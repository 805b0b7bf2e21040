package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// commandLimit is how long the operator lets a command run before pressing Ctrl-C.
const commandLimit = 3 * time.Minute

// command is a tidalctl command line in a crossing test, with what is needed to check its report.
type command struct {
	name string // such as "members remove"
	args []string
	tags []string

	endpoint   string          // replaces the cluster's endpoints, if set
	contexts   string          // the path of the contexts file, if it needs one
	notes      io.Writer       // if set, it receives the notes, and the output is text because -o json drops them
	user       string          // replaces the operator's login name, if set
	useLimited bool            // it runs with the limited key
	tokenFile  string          // replaces the operator's key, if set
	transport  *http.Transport // replaces the applications' transport, if set

	manner         Manner
	interruptAfter int // the number of requests that an interrupted command gets to send

	// reached, if set, reports whether the cluster is in the state that the command asks for.
	reached func() fact
	// begin, if set, records the command's writes and deletions in the ledger.
	begin func(by expect.Source) (end func(expect.Outcome))
	// movesMembers is set if the command can affect the quorum, and so must prove harmless.
	movesMembers bool
	// isFault is set if the command breaks something on purpose. No dry run of an overlapping command knows of that.
	isFault bool
	// previewed, if set, receives the dry run of a command that moves members.
	previewed func(result)
	// ready, if set, is called just before the command starts.
	ready func()
	// then, if set, is what the operator does as soon as the command has ended.
	then func(result)
}

// fact is the answer to a question that a cluster with faults cannot always answer.
type fact int

const (
	unsure fact = iota
	isTrue
	isFalse
)

func factOf(holds bool) fact {
	if holds {
		return isTrue
	}
	return isFalse
}

func (f fact) not() fact {
	if f == unsure {
		return unsure
	}
	return factOf(f == isFalse)
}

func newCommand(name string, args ...string) *command { return &command{name: name, args: args} }

func (c *command) line() []string { return slices.Concat(strings.Fields(c.name), c.args) }

// result is what a command has reported.
type result struct {
	exit   int
	output string
	// The remaining fields are decoded from the command's JSON error, if it printed one.
	Code    string     `json:"code"`
	Effect  api.Effect `json:"effect"`
	Message string     `json:"message"`
	Why     string     `json:"why"`
}

func (r result) outcome() expect.Outcome {
	switch {
	case r.exit == exitcode.OK:
		return expect.Done
	case r.Effect == api.EffectNone:
		return expect.Refused
	}
	return expect.Unknown
}

// check returns the check with the given code from a dry run's output. A check that is not listed has passed.
func (r result) check(code string) api.Check {
	var preview struct {
		Checks []api.Check `json:"checks"`
	}
	_ = json.NewDecoder(strings.NewReader(r.output)).Decode(&preview) // A dry run that fails has no checks.

	for _, c := range preview.Checks {
		if c.Code == code {
			return c
		}
	}
	return api.Check{Code: code, OK: true}
}

func (r result) String() string {
	if r.exit == exitcode.OK {
		return "ok"
	}
	return strings.Join([]string{r.Code, "effect " + cmp.Or(string(r.Effect), "not stated"), cmp.Or(r.Why, r.Message)}, "; ")
}

// fullDisk is a standard output to which nothing can be written.
type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// interrupter presses Ctrl-C once a number of requests have been served. The last one's response is lost.
type interrupter struct {
	http.RoundTripper
	remaining atomic.Int64
	interrupt func()
}

func (i *interrupter) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := i.RoundTripper.RoundTrip(req)
	if i.remaining.Add(-1) != 0 {
		return resp, err
	}

	i.interrupt()
	if err == nil {
		_ = resp.Body.Close() // Nothing reads it.
	}
	return nil, cmp.Or(context.Cause(req.Context()), context.Canceled)
}

// invoke runs c once, with extra arguments. It is safe for concurrent use.
func (x *crossing) invoke(ctx context.Context, c *command, manner Manner, extra ...string) result {
	v := x.view.Load()
	env := map[string]string{
		contexts.EnvEndpoints: cmp.Or(c.endpoint, strings.Join(v.endpoints, ",")),
		"TIDALCTL_TOKEN_FILE": cmp.Or(c.tokenFile, v.cluster.credentials.tokenFile),
		"TIDALCTL_CONFIG":     c.contexts,
		"USER":                c.user,
		"HOME":                v.cluster.dir,
	}
	if c.useLimited {
		env["TIDALCTL_TOKEN_FILE"] = v.cluster.credentials.limitedTokenFile
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	streams, out, errs := iostreams.Test()
	f := &ctl.Factory{IO: streams, Env: func(name string) string { return env[name] }, Transport: cmp.Or(c.transport, x.apps)}
	switch manner {
	case OutputFails:
		streams.Out = fullDisk{}
	case Interrupted:
		transport := &interrupter{RoundTripper: f.Transport, interrupt: func() { cancel(ctrlC()) }}
		transport.remaining.Store(int64(c.interruptAfter))
		f.Transport = transport
	}

	args := slices.Concat(c.line(), extra)
	if c.notes != nil {
		streams.Notes = c.notes
	} else {
		args = append(args, "-o", "json")
	}

	r := result{exit: ctl.Run(ctx, f, verbs.All, args)}
	r.output = out.String() + errs.String()
	if r.exit != exitcode.OK {
		lines := strings.Split(strings.TrimSpace(errs.String()), "\n")
		_ = json.Unmarshal([]byte(lines[len(lines)-1]), &r) // A command such as verify can fail without an error.
	}
	return r
}

func ctrlC() error { return &ctl.InterruptedError{Signal: os.Interrupt} }

// perform runs c in its manner, and returns the result that tells the most about what has changed. It is safe for
// concurrent use.
func (x *crossing) perform(ctx context.Context, c *command) result {
	runs := []Manner{c.manner}
	switch c.manner {
	case Repeated:
		runs = []Manner{"", ""}
	case Resumed:
		runs = []Manner{Interrupted, ""}
	}

	end := func(expect.Outcome) {}
	if c.begin != nil {
		end = c.begin(expect.Source{Name: c.name, Tags: c.tags})
	}

	var decisive result
	for i, manner := range runs {
		x.tell("$ tidalctl %s%s", shorten(c.line()), commentOn(manner, c.useLimited))
		limited, cancel := context.WithTimeoutCause(ctx, commandLimit, ctrlC())
		r := x.invoke(limited, c, manner)
		cancel()
		x.tell("  %s exits with %d: %s", c.name, r.exit, r)

		if i == 0 || r.outcome() == expect.Done || decisive.outcome() == expect.Refused {
			decisive = r
		}
	}

	end(decisive.outcome())
	return decisive
}

// shorten formats a command line without the directories of its files.
func shorten(line []string) string {
	var words []string
	for _, word := range line {
		if filepath.IsAbs(word) {
			word = filepath.Base(word)
		}
		if strings.ContainsAny(word, " <>{") {
			word = "'" + word + "'"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func commentOn(manner Manner, useLimited bool) (comment string) {
	if manner != "" {
		comment += "  # " + string(manner)
	}
	if useLimited {
		comment += "  # with the limited key"
	}
	return comment
}
