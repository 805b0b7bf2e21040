package completions_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/tidaldb/tidal/completions"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// builtIn is the directory that TestMain removes. It is empty if no test has needed the binary.
var builtIn string

// tidalctl is the directory with the binary, built once. The binary may take a minute to complete a word: how long a
// Tab may take is tested in package verbs, in fake time, and a busy machine says nothing about it.
var tidalctl = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "tidalctl-completion-")
	if err != nil {
		return "", err
	}
	builtIn = dir
	overlay, err := patient(dir)
	if err != nil {
		return dir, err
	}
	_, err = testenv.Build("..", dir, "tidalctl", "-overlay", overlay)
	return dir, err
})

// patient writes an overlay for the go command, with which a completion may take a minute.
func patient(dir string) (overlay string, err error) {
	source, err := filepath.Abs("../ctl/verbs/kit/complete.go")
	if err != nil {
		return "", err
	}
	b, err := os.ReadFile(source)
	if err != nil {
		return "", err
	}
	before, after, ok := strings.Cut(string(b), "completionBudget = 300 * time.Millisecond")
	if !ok {
		return "", fmt.Errorf("%s does not limit a completion to 300 ms", source)
	}
	changed := filepath.Join(dir, "complete.go")
	if err := os.WriteFile(changed, []byte(before+"completionBudget = time.Minute"+after), 0o600); err != nil {
		return "", err
	}
	if b, err = json.Marshal(map[string]any{"Replace": map[string]string{source: changed}}); err != nil {
		return "", err
	}
	overlay = filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, b, 0o600)
}

func TestMain(m *testing.M) {
	code := m.Run()
	if builtIn != "" {
		os.RemoveAll(builtIn)
	}
	os.Exit(code)
}

// environment is that of a user whose cluster has three members, of which us-east leads.
func environment(t *testing.T, endpoint string) []string {
	t.Helper()
	dir, err := tidalctl()
	if err != nil {
		t.Fatal(err)
	}
	return []string{
		"PATH=" + dir + string(os.PathListSeparator) + os.Getenv("PATH"), "HOME=" + t.TempDir(), "TERM=xterm", "LANG=C.UTF-8",
		"TIDALCTL_ENDPOINTS=" + endpoint,
	}
}

// cluster answers for the members.
func cluster(t *testing.T) string {
	t.Helper()
	mux := http.NewServeMux()
	for path, file := range map[string]string{"/cluster/status": "status/ok.json", "/cluster/members": "members.json"} {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			body, err := os.ReadFile(filepath.Join("../ctl/verbs/testdata", file))
			if err != nil {
				t.Error(err)
			}
			w.Header().Set(api.HeaderMember, "us-west")
			w.Write(body)
		})
	}
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

// installed skips the test where a program or a file is missing.
func installed(t *testing.T, program string, files ...string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("skipped: %s is not installed", program)
	}
	for _, f := range files {
		if _, err := os.Stat(f); err != nil {
			t.Skipf("skipped: %v", err)
		}
	}
}

// terminal is a shell into which a test types.
type terminal struct {
	t   *testing.T
	pty io.Writer

	mu   sync.Mutex
	seen bytes.Buffer
	more chan struct{} // capacity 1
}

// open starts a shell on a terminal; the test ends it.
func open(t *testing.T, env []string, shell ...string) *terminal {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, shell[0], shell[1:]...)
	cmd.Env = env
	f, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 40, Cols: 160})
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	term := &terminal{t: t, pty: f, more: make(chan struct{}, 1)}
	var reading sync.WaitGroup
	reading.Go(func() { io.Copy(term, f) }) // until the shell is gone
	t.Cleanup(func() {
		cancel()
		cmd.Wait() // it was killed
		f.Close()
		reading.Wait()
	})
	return term
}

func (s *terminal) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen.Write(b)
	select {
	case s.more <- struct{}{}:
	default:
	}
	return len(b), nil
}

func (s *terminal) types(keys string) {
	s.t.Helper()
	if _, err := io.WriteString(s.pty, keys); err != nil {
		s.t.Fatal(err)
	}
}

// await returns what the shell wrote since the last call, once all of want are in it.
func (s *terminal) await(want ...string) string {
	s.t.Helper()
	deadline := time.After(10 * time.Second)
	for {
		s.mu.Lock()
		got := s.seen.String()
		all := true
		for _, w := range want {
			all = all && strings.Contains(got, w)
		}
		if all {
			s.seen.Reset()
		}
		s.mu.Unlock()
		if all {
			return got
		}
		select {
		case <-s.more:
		case <-deadline:
			s.t.Fatalf("the shell does not show %q:\n%q", want, got)
		}
	}
}

// tabs is what is tried in each shell that is typed into.
func (s *terminal) tabs() {
	s.t.Helper()
	const clear = "\x15" // Ctrl-U: the line goes
	s.types("tidalctl members show \t")
	s.await("us-east", "leader, up", "us-west", "ap-south", "voter, up")
	s.types(clear + "tidalctl promote \t")
	if got := s.await("us-west", "lag 0", "ap-south", "lag 4"); strings.Contains(got, "us-east") {
		s.t.Errorf("the leader is offered for a leader: %q", got)
	}
	s.types(clear + "tidalctl members show us-e\t")
	s.await("us-east")
	s.types(clear + "tidalctl status -o \t")
	s.await("table", "yaml")
	s.types(clear + "tidalctl comp\t")
	s.await("completion")
}

func TestBash(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const library = "/usr/share/bash-completion/bash_completion"
	installed(t, "bash", library)
	s := open(t, environment(t, cluster(t)), "bash", "--norc", "--noprofile", "-i")
	s.types("PS1='> '; bind 'set show-all-if-ambiguous on'; bind 'set completion-query-items 0'; bind 'set enable-bracketed-paste off'; source " +
		library + "; source ./" + completions.File("bash") + "; echo rea''dy\n")
	s.await("ready")
	s.tabs()
}

func TestZsh(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	installed(t, "zsh")
	s := open(t, environment(t, cluster(t)), "zsh", "-f", "-i")
	s.types("PS1='> '; autoload -U compinit && compinit -u -D; source ./" + completions.File("zsh") + "; echo rea''dy\n")
	s.await("ready")
	s.tabs()
}

// The lines that the help recommends work in a new home directory. bash does so without the package bash-completion.
func TestInstall_InANewHome(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish"} {
		t.Run(shell, func(t *testing.T) {
			t.Parallel()
			installed(t, shell)
			env := environment(t, cluster(t))
			run := func(line string) string {
				t.Helper()
				cmd := exec.CommandContext(t.Context(), shell, "-c", line)
				cmd.Env = env
				out, err := cmd.CombinedOutput()
				if err != nil {
					t.Fatalf("%s: %v\n%s", line, err, out)
				}
				return string(out)
			}
			_, rest, _ := strings.Cut(run("tidalctl completion --help"), "\n  "+shell+" ")
			line, _, _ := strings.Cut(strings.ReplaceAll(rest, "\n    ", ";"), "\n") // Further lines are indented more.
			run(line)
			if shell == "fish" {
				if got := run("complete -C 'tidalctl reseed us-east --from '"); !strings.Contains(got, "us-west") {
					t.Errorf("offers %q", got)
				}
				return
			}
			s := open(t, env, shell, "-i")
			s.types("echo rea''dy\n")
			s.await("ready")
			s.types("tidalctl reseed us-east --from ap-\t")
			s.await("south")
			s.types("\x15tidalctl wait --for=member=ap-south:v\t")
			s.await("oter")
		})
	}
}

// fish can list its suggestions without a terminal.
func TestFish(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	installed(t, "fish")
	env := environment(t, cluster(t))
	complete := func(line string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "fish", "--no-config", "-c", "source ./"+completions.File("fish")+"; complete -C '"+line+"'")
		cmd.Env = env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return string(out)
	}
	for line, want := range map[string]string{
		"tidalctl members show ":     "us-east\tleader, up\nus-west\tvoter, up\nap-south\tvoter, up\n",
		"tidalctl promote ":          "us-west\tlag 0, last contact with the leader 12ms ago\nap-south\tlag 4, last contact with the leader 48ms ago\n",
		"tidalctl members show us-e": "us-east\tleader, up\n",
		"tidalctl status -o ":        "table\nwide\njson\nyaml\nname\n",
	} {
		got := strings.Split(strings.TrimSpace(complete(line)), "\n")
		for _, w := range strings.Split(strings.TrimSpace(want), "\n") {
			if !strings.Contains(strings.Join(got, "\n")+"\n", w+"\n") {
				t.Errorf("%q offers %q, want %q among them", line, got, w)
			}
		}
		if n := strings.Count(want, "\n"); len(got) != n {
			t.Errorf("%q offers %d: %q, want %d", line, len(got), got, n)
		}
	}
}

// Each shell asks the binary. If no member responds, the binary writes nothing that a shell would show, and it takes
// little time of the processor: a user waits for it at each Tab.
func TestBinary_IsSilentWithoutACluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	env := environment(t, "http://127.0.0.1:1") // builds the binary
	dir, _ := tidalctl()
	cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "tidalctl"), "__complete", "promote", "")
	cmd.Env = env
	out, err := cmd.Output()
	if err != nil || string(out) != ":4\n" {
		t.Errorf("%q, %v", out, err)
	}
	if took := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(); took > 300*time.Millisecond {
		t.Errorf("a Tab takes %s of the processor", took)
	}
}
