package verbs_test

import (
	"cmp"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
)

func TestFrontPage_FitsATerminal(t *testing.T) {
	t.Parallel()
	exit, out, errs := run(t, nil)
	lines := strings.Split(strings.TrimSuffix(out, "\n"), "\n")
	if exit != 0 || errs != "" || len(lines) > 24 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 80 }) {
		t.Errorf("exit %d, with %d lines:\n%s%s", exit, len(lines), out, errs)
	}
	if !strings.Contains(out, `"tidalctl --help"`) {
		t.Errorf("the page does not point to the full list of commands:\n%s", out)
	}
}

func TestFrontPage_ListsTheCommandsOfTheOnCallGuide(t *testing.T) {
	t.Parallel()
	_, out, _ := run(t, nil)

	// A task's name is only on its first row.
	var listed []string
	task := ""
	for _, row := range regexp.MustCompile(`(?m)^(\w*)  +(\S+(?: \S+)?)  `).FindAllStringSubmatch(out, -1) {
		task = cmp.Or(row[1], task)
		listed = append(listed, task+": tidalctl "+row[2])
	}

	documented := commandsByTask(t, "../../docs/operate/operating.md")
	if len(listed) == 0 || !slices.Equal(listed, documented) {
		t.Errorf("tidalctl lists\n  %s\nbut the guide has\n  %s", strings.Join(listed, "\n  "), strings.Join(documented, "\n  "))
	}
}

// commandsByTask returns the commands in the code blocks of page, each after the first word of its section's heading.
func commandsByTask(t *testing.T, page string) (commands []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}

	root := newTree(t)
	task := ""
	for line := range strings.Lines(string(text)) {
		switch words := strings.Fields(line); {
		case strings.HasPrefix(line, "## "):
			task = words[1]
		case strings.HasPrefix(line, "tidalctl "):
			cmd, _, err := root.Find(words[1:])
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			commands = append(commands, task+": "+cmd.CommandPath())
		}
	}
	return commands
}

func TestHelp_OmitsYesWhereItHasNoEffect(t *testing.T) {
	t.Parallel()
	for command, wantListed := range map[string]bool{"promote": true, "heal": false, "members remove": false} {
		_, out, _ := run(t, nil, append(strings.Fields(command), "--help")...)
		if listed := strings.Contains(out, "  --yes "); listed != wantListed {
			t.Errorf("the help of %s lists --yes: %t, want %t", command, listed, wantListed)
		}
	}
}

func TestYes_IsAcceptedByEveryCommandWithADryRun(t *testing.T) {
	t.Parallel()
	walk(newTree(t), func(_ []string, cmd *cobra.Command) {
		if cmd.Flags().Lookup("dry-run") == nil {
			return
		}

		for _, flag := range []string{"--yes", "-y"} {
			if err := cmd.ParseFlags([]string{flag}); err != nil {
				t.Errorf("%s %s: %v", cmd.CommandPath(), flag, err)
			}
		}
	})
}

func TestHelp_HasOneEntryForEachJob(t *testing.T) {
	t.Parallel()
	_, out, _ := run(t, nil, "--help")
	for _, cmd := range newTree(t).Commands() {
		listed := strings.Contains(out, "\n  "+cmd.Name()+" ")
		if listed != (!cmd.Hidden && cmd.Name() != "leader") {
			t.Errorf("%s is listed: %t", cmd.Name(), listed)
		}
	}
	if !strings.Contains(out, `(also "leader transfer")`) {
		t.Errorf("the help does not mention leader transfer:\n%s", out)
	}
}

// Whatever command gets a name that it does not take, no hint changes something that has another name.
func TestHints_NeverChangeWhatWasNotNamed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	root, nowhere := newTree(t), []string{dead(t)}
	hint := regexp.MustCompile(`(?m)^ +(?:try +)?tidalctl ([^#\n]*)`)
	walk(root, func(path []string, cmd *cobra.Command) {
		for _, names := range [][]string{{"db3"}, {"db3", "db4", "db5", "db6"}} {
			if cmd.ValidateArgs(names) == nil {
				continue
			}

			_, _, errs := run(t, nowhere, slices.Concat(path, names)...)
			for _, found := range hint.FindAllStringSubmatch(errs, -1) {
				line := found[1]
				hinted, rest, _ := root.Find(strings.Fields(line))
				impact, _ := ctl.ImpactOf(hinted)
				if impact != ctl.ImpactRead && len(rest) > 0 && !strings.Contains(line, "db3") && !strings.Contains(line, "--help") {
					t.Errorf("tidalctl %s suggests: tidalctl %s", strings.Join(slices.Concat(path, names), " "), line)
				}
			}
		}
	})
}

// recorder notes the URL and the key of the first request, and responds to none.
type recorder struct{ first chan string }

func (r recorder) RoundTrip(req *http.Request) (*http.Response, error) {
	select {
	case r.first <- strings.TrimSpace(req.URL.Scheme + "://" + req.URL.Host + " " + req.Header.Get("Authorization")):
	default:
	}
	return &http.Response{StatusCode: http.StatusForbidden, Body: io.NopCloser(strings.NewReader("")), Request: req}, nil
}

func TestEndpoint_GetsItsSchemeFromTheContext(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{"prod.key": "9f86d081884c7d65", "config.yaml": `version: 1
current_context: prod
contexts:
  - {name: prod, endpoints: ["https://db1:9500", "https://db2:9500"], token_file: prod.key}
  - {name: stage, endpoints: ["http://s1:9500"]}
  - {name: mixed, endpoints: ["http://m1:9500", "https://m2:9500"]}
`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for flags, want := range map[string]string{
		"--endpoint db2:9500":          "https://db2:9500 Bearer 9f86d081884c7d65",
		"--endpoint other:9500":        "https://other:9500",
		"--endpoint https://db2:9500":  "https://db2:9500",
		"--endpoint db4:9500 -c prod":  "https://db4:9500 Bearer 9f86d081884c7d65",
		"--endpoint s2:9500 -c stage":  "http://s2:9500",
		"--endpoint [::1]:95 -c stage": "http://[::1]:95",
		"--endpoint m2:9500 -c mixed":  "https://m2:9500",
		"--endpoint m3:9500 -c mixed":  "",
		"--endpoint db2":               "",
	} {
		streams, _, errs := iostreams.Test()
		f, sent := newFactory(t, streams, nil), recorder{make(chan string, 1)}
		f.Transport = sent
		f.Env = func(name string) string {
			return map[string]string{"TIDALCTL_CONFIG": filepath.Join(dir, "config.yaml")}[name]
		}
		exit := ctl.Run(t.Context(), f, verbs.All, append([]string{"status"}, strings.Fields(flags)...))

		got := ""
		if len(sent.first) > 0 {
			got = <-sent.first
		}
		if got != want || (exit == exitcode.Usage) != (want == "") {
			t.Errorf("%s: exit %d after a request to %q, want %q\n%s", flags, exit, got, want, errs)
		}
	}
}
