package ctl

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/effects"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/daemon/api"
)

// envNoInput disables prompts.
const envNoInput = "TIDALCTL_NO_INPUT"

// Factory gives a verb what it works with. IO, Env and Build are required.
type Factory struct {
	IO    *iostreams.Streams
	Env   func(string) string
	Build api.VersionInfo

	// IsEnvSet tells an empty environment variable from an unset one. If it is nil, an empty variable counts as unset.
	IsEnvSet func(name string) bool

	// Transport is the seam to the network; nil means the real one.
	Transport http.RoundTripper

	// ReportWaits makes a command that is silent for some seconds say what it waits for. Without it, the notes of a command do not
	// depend on the speed of the machine.
	ReportWaits bool

	atExit []func()

	flags struct {
		cluster   contexts.Flags
		output    string
		timeout   time.Duration
		color     string
		ascii     bool
		noHeaders bool
		verbose   bool
	}

	// trace shows the requests; nil without -v.
	trace *trace

	// effects records what the command's requests have changed; nil before Run.
	effects *effects.Record
	acts    bool // the command has a dry run, and this is not it

	// anyRelease is set if the command skips the version check.
	anyRelease bool

	// line is the command line without the program's name.
	line []string

	// asking are the names of the commands that ask a cluster; nil before NewRoot.
	asking []string

	// format is flags.output as the root's pre-run parsed it.
	format output.Format

	// detached is set by Detach.
	detached bool

	// selection is created by the first call of Selection.
	selection     *contexts.Selection
	selectionOnce sync.Once
}

// Selection returns the cluster that the command line selects, with its context and credentials. Env must not be
// replaced after the first call.
func (f *Factory) Selection() *contexts.Selection {
	f.selectionOnce.Do(func() { f.selection = contexts.Select(f.Env, &f.flags.cluster) })
	return f.selection
}

// UnderSudo reports whether an operator runs the command with sudo.
func (f *Factory) UnderSudo() bool { return f.Env("SUDO_USER") != "" }

// On returns a factory for other command lines, which use endpoints with the keys of f, and have streams of their own.
func (f *Factory) On(endpoints []string, io *iostreams.Streams) *Factory {
	other := f.Fork(io)
	other.Env = f.Selection().EnvAt(endpoints)
	return other
}

// Client returns a client of the endpoints that the flags, the context or the environment name. It does not dial.
// timeout bounds each read; 0 means client.ReadTimeout.
func (f *Factory) Client(timeout time.Duration) (*client.Client, error) {
	endpoints, fromEnv := f.Selection().Endpoints()
	return f.clientOf(endpoints, fromEnv, timeout)
}

// Local returns a client that reaches only the member on this machine.
func (f *Factory) Local(timeout time.Duration) (*client.Client, error) {
	endpoint, fromEnv := f.Selection().LocalEndpoint()
	return f.clientOf([]string{endpoint}, fromEnv, timeout)
}

// LocalLike returns a loopback client that uses the same scheme and port as the remote endpoint. It returns
// nil if Local has an explicitly configured address, or if endpoint is on this machine.
func (f *Factory) LocalLike(endpoint string, timeout time.Duration) *client.Client {
	loopback := f.Selection().LoopbackLike(endpoint)
	if loopback == "" {
		return nil
	}

	c, _ := f.At(loopback, timeout) // The command reports a wrong scheme when it uses endpoint.
	return c
}

// At returns a client of the member at one URL that the command line names.
func (f *Factory) At(endpoint string, timeout time.Duration) (*client.Client, error) {
	return f.clientOf([]string{endpoint}, false, timeout)
}

func (f *Factory) clientOf(endpoints []string, fromEnv bool, timeout time.Duration) (*client.Client, error) {
	selection := f.Selection()
	if _, err := selection.Context(); err != nil {
		return nil, err
	}
	if _, err := selection.Credentials(); err != nil {
		return nil, err
	}

	// A running client ignores errors, as members do: a file may be half written, or a certificate may have been
	// replaced before its key.
	lastUsable := func() client.Credentials {
		credentials, _ := selection.Credentials()
		return credentials
	}
	c, err := client.New(client.Options{
		Endpoints:   endpoints,
		Credentials: lastUsable,
		UserAgent:   f.UserAgent(),
		Timeout:     timeout,
		Transport:   f.Transport,
		Wrap:        f.Observed,
		AnyRelease:  f.anyRelease,
	})
	if e, ok := errors.AsType[*client.EndpointError](err); ok {
		if fromEnv {
			return nil, &cmderr.ConfigError{Where: selection.Where(contexts.EnvEndpoints), Err: e}
		}
		return nil, &cmderr.UsageError{Code: "bad_endpoint", Detail: e.Error(), Try: []string{"tidalctl --endpoint " + e.Like + " status"}}
	}
	return c, err
}

// Target returns the endpoints and the bearer key (empty: none) that Client would use, for a verb that sends its own
// HTTP requests.
func (f *Factory) Target() (endpoints []string, token string, err error) {
	if _, err := f.Client(0); err != nil { // it refuses what is no endpoint
		return nil, "", err
	}
	endpoints, _ = f.Selection().Endpoints()
	credentials, _ := f.Selection().Credentials() // Client has checked them.
	return endpoints, credentials.Token, nil
}

// origin says where endpoints come from that no flag names.
func (f *Factory) origin(fromEnv bool) string {
	switch name := f.Selection().Name(); {
	case name != "":
		return "these are the endpoints of the context " + name
	case fromEnv:
		return "these are the endpoints in " + contexts.EnvEndpoints
	}
	return "no context or endpoint is set, so these are the addresses of \"tidald dev\""
}

// Timeout returns --timeout, or def where it is not given.
func (f *Factory) Timeout(def time.Duration) time.Duration {
	if f.flags.timeout > 0 {
		return f.flags.timeout
	}
	return def
}

// Printer returns the printer for data, in the format that was asked for.
func (f *Factory) Printer() *output.Printer {
	return &output.Printer{
		Out:       f.IO.Out,
		Format:    f.format,
		Color:     iostreams.UseColor(f.flags.color, f.Env, f.IO.OutTTY),
		ASCII:     iostreams.UseASCII(f.flags.ascii, f.Env),
		Letters:   iostreams.UseLetters(f.flags.ascii, f.Env),
		Terminal:  f.IO.OutTTY,
		NoHeaders: f.flags.noHeaders,
		RowsOnly:  f.flags.noHeaders,
		Remarks:   f.IO.Notes,
		Width:     f.IO.Width,
		Edit:      f.Commands,
	}
}

// Commands gives the commands in a text the context of this command line, however that was chosen, and its --endpoint: when
// they are pasted, also into another terminal, they reach the same cluster. Every command that is suggested passes through here.
func (f *Factory) Commands(text string) string {
	if f.detached || !strings.Contains(text, "tidalctl ") {
		return text
	}
	return f.connect(text, cmp.Or(f.Selection().Name(), f.flags.cluster.Context), f.flags.cluster.Endpoints)
}

// Detach declares that the command works on a cluster that it starts itself. From then on, its messages and questions do not name the
// context, and the protection of the context does not apply.
func (f *Factory) Detach() { f.detached = true }

// CommandsAt is Commands for the cluster at other endpoints, such as that of a recording.
func (f *Factory) CommandsAt(endpoints []string) func(string) string {
	return func(text string) string { return f.connect(text, f.flags.cluster.Context, endpoints) }
}

func (f *Factory) connect(text, context string, endpoints []string) string {
	named := "tidalctl"
	if context != "" {
		named += " -c " + words.Quote(context)
	}
	connection := named
	for _, e := range endpoints {
		connection += " --endpoint " + words.Quote(e)
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		switch {
		case namesCluster.MatchString(line):
		case strings.Contains(line, "tidalctl --endpoint "): // at another endpoint, the keys of the context are needed, too
			lines[i] = strings.ReplaceAll(line, "tidalctl --endpoint ", named+" --endpoint ")
		case !strings.Contains(line, " --endpoint"):
			lines[i] = anyCommand.ReplaceAllStringFunc(line, func(found string) string {
				name := strings.TrimPrefix(found, "tidalctl ")
				if !slices.Contains(f.asking, name) {
					return found
				}
				return connection + " " + name
			})
		}

		// Under sudo, the context is root's. A command that visits the hosts, or that Elsewhere has marked, is
		// for the operator's own machine.
		runsElsewhere := strings.Contains(line, "{host}") || strings.Contains(line, elsewhereMark)
		if f.UnderSudo() && context != "" && !runsElsewhere {
			lines[i] = withSudo(lines[i], named)
		}
	}
	return strings.Join(lines, "\n")
}

// elsewhereMark begins the comment that Elsewhere appends.
const elsewhereMark = "  # where "

// Elsewhere returns a suggested command that is not meant for this machine, so that it never gets sudo. where
// describes the place, as in "you ran init".
func Elsewhere(command, where string) string { return command + elsewhereMark + where }

// withSudo puts sudo before each occurrence of a command in a line that lacks it. The variables of the command go behind sudo, which
// would drop them otherwise.
func withSudo(line, command string) string {
	occurrence := regexp.MustCompile(`(?:sudo )?((?:\b[A-Z_]+=\S+ )*` + regexp.QuoteMeta(command) + ` )`)
	return occurrence.ReplaceAllString(line, "sudo $1")
}

var (
	// anyCommand matches the beginning of a command in what messages say, or of a sentence about tidalctl.
	anyCommand = regexp.MustCompile(`\btidalctl [a-z]+\b`)
	// namesCluster matches lines that name a context already, or ask none.
	namesCluster = regexp.MustCompile(` (-c|--context|--help|top --replay|drill \S.* --local)\b`)
)

// Note writes a line of progress, or a remark.
func (f *Factory) Note(line string) {
	fmt.Fprintln(f.IO.Notes, f.forTerminal(line))
}

// forTerminal makes a line of what tidalctl says, which can contain text of members and of files, safe to print, and its commands
// safe to paste.
func (f *Factory) forTerminal(line string) string {
	return f.Printer().Clean(f.Commands(line))
}

// Warn prints a failure that the command overcomes without the user, such as a lost connection: what has happened, in one line.
// With -o json it is Report, because programs get no notes.
func (f *Factory) Warn(err error) {
	if f.format.Name == output.JSON {
		f.Report(err, ImpactRead)
		return
	}
	f.Note("warning: " + Explain(err, ImpactRead).What)
}

// Caution prints a warning that the user must act on, although the command succeeds. Unlike a note, it also reaches
// programs that ask for JSON, which can match its code.
func (f *Factory) Caution(code, text string) {
	if f.format.Name != output.JSON {
		f.Note("warning: " + text)
		return
	}

	warning := Fault{Exit: exitcode.OK, Code: code, What: f.Commands(text), State: "this is only a warning", Effect: f.effects.Effect()}
	warning.json(f.IO.Err)
}

// Report prints an error that does not end the command, as Run prints one that does.
func (f *Factory) Report(err error, impact Impact) {
	f.noteSpoken()
	fault := Explain(err, impact)
	if impact != ImpactRead {
		fault.admit(f.effects.Effect(), err)
	}
	if f.acts {
		fault.admitUnprinted(err)
	}

	setsKey := func(line string) bool { return strings.HasPrefix(line, contexts.EnvTokenFile) }
	if name := f.Selection().Name(); name != "" && slices.ContainsFunc(fault.Try, setsKey) { // which would be ignored
		fault.Why = append(fault.Why, "the key comes from token_file in the context "+name)
		fault.Try = []string{"tidalctl help contexts"}
	}
	if silent, ok := errors.AsType[*client.UnreachableError](err); ok {
		if endpoints, fromEnv := f.Selection().Endpoints(); silent.At(endpoints) && len(f.flags.cluster.Endpoints) == 0 {
			fault.Why = append(fault.Why, f.origin(fromEnv))
		}
		if _, closed := contexts.Installed(f.Env); closed != nil && silent.At(contexts.DefaultEndpoints()) && os.Geteuid() != 0 {
			fault.Try = []string{"sudo tidalctl" + quoteWords(f.line) + "  # the member on this machine belongs to root"}
		}
	}
	commands := f.commandsAfter(err)
	for _, lines := range [][]string{fault.Why, fault.Try} {
		for i, line := range lines {
			lines[i] = commands(line)
		}
	}
	if f.format.Name == output.JSON {
		fault.json(f.IO.Err)
		return
	}
	fault.text(f.IO.Err, iostreams.UseColor(f.flags.color, f.Env, f.IO.ErrTTY), !iostreams.UseLetters(f.flags.ascii, f.Env))
}

// ContextInUse returns the name of the context in use, or an error that says why there is none.
func (f *Factory) ContextInUse() (string, error) {
	c, err := f.Selection().Context()
	switch {
	case err != nil:
		return "", err
	case c == nil:
		why := "the contexts file has no current_context"
		if len(f.flags.cluster.Endpoints) > 0 || f.Env(contexts.EnvEndpoints) != "" {
			why = "--endpoint or " + contexts.EnvEndpoints + " takes precedence"
		}
		return "", &ActionError{What: "no context is in use", Err: errors.New(why), Exit: exitcode.NotFound, Try: []string{"tidalctl context list"}}
	}
	return c.Name, nil
}

// UserAgent returns the User-Agent header of tidalctl's requests to members.
func (f *Factory) UserAgent() string {
	return "tidalctl/" + f.Build.Version + " (" + runtime.GOOS + "/" + runtime.GOARCH + ")"
}
