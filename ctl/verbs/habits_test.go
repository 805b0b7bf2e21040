package verbs_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
)

func newTree(t *testing.T) *cobra.Command {
	streams, _, _ := iostreams.Test()
	return ctl.NewRoot(newFactory(t, streams, nil), verbs.All)
}

func TestHabits_EveryCommandHasItsSynonyms(t *testing.T) {
	t.Parallel()
	root := newTree(t)
	walk(root, func(path []string, cmd *cobra.Command) {
		var words []string
		for _, row := range [][]string{{"delete", "remove", "rm"}, {"list", "ls"}, {"show", "get", "describe"}, {"create", "add"}} {
			if slices.Contains(row, cmd.Name()) {
				words = row
			}
		}
		if singular, ok := strings.CutSuffix(cmd.Name(), "s"); ok && len(path) == 1 && !cmd.Hidden && !slices.Contains([]string{"status", "feeds"}, cmd.Name()) {
			words = []string{singular}
		}
		for _, word := range words {
			if found, _, _ := root.Find(append(slices.Clone(path[:len(path)-1]), word)); found != cmd {
				t.Errorf("%q in the place of %q finds %q", word, cmd.CommandPath(), found.CommandPath())
			}
		}
		for _, alias := range cmd.Aliases {
			if found, _, _ := cmd.Parent().Find([]string{alias}); found != cmd {
				t.Errorf("%q is a name of both %q and %q", alias, cmd.CommandPath(), found.CommandPath())
			}
		}
	})
	for path := range verbs.ForeignWords {
		if found, _, _ := root.Find(strings.Fields(path)); found.CommandPath() != "tidalctl "+path {
			t.Errorf("there are foreign words for %q, which is no command", path)
		}
	}
}

// lists returns the commands that have the sub-command "list".
func lists(t *testing.T) (paths [][]string) {
	walk(newTree(t), func(path []string, cmd *cobra.Command) {
		if cmd.Name() == "list" || cmd.HasAlias("list") {
			paths = append(paths, slices.Clip(path[:len(path)-1]))
		}
	})
	if len(paths) < 10 {
		t.Fatalf("the lists are %q", paths)
	}
	return paths
}

func TestHabits_EveryNounAloneLists(t *testing.T) {
	t.Parallel()
	for _, noun := range lists(t) {
		exit, out, _, _ := runInFakeTime(t, withNames(t), noun...)
		wantExit, want, _, _ := runInFakeTime(t, withNames(t), append(noun, "list")...)
		if exit != wantExit || out != want {
			t.Errorf("%s: exit %d, want %d\n%s\nwant:\n%s", noun, exit, wantExit, out, want)
		}
	}
	if exit, out, errs, _ := runInFakeTime(t, withNames(t), "member", "--removed", "--json"); exit != 0 || !strings.Contains(out, "tidalctl.members/v1") {
		t.Errorf("a noun with the flags of its list: exit %d, %s%s", exit, out, errs)
	}
}

func TestHabits_NoHeadersLeavesARowForEachName(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	lines := [][]string{{"status"}, {"schema"}, {"explain"}, {"backup", "list", storedChanges(t)}}
	for _, noun := range lists(t) {
		lines = append(lines, append(noun, "list"))
	}
	for _, line := range lines {
		_, names, _, _ := runInFakeTime(t, withNames(t), append(slices.Clip(line), "-o", "name")...)
		_, rows, _, _ := runInFakeTime(t, withNames(t), append(slices.Clip(line), "--no-headers")...)
		if strings.Count(rows, "\n") != strings.Count(names, "\n") {
			t.Errorf("%s has the names\n%sand the rows\n%s", line, names, rows)
		}
	}
	if _, _, errs := run(t, []string{member(t, "degraded")}, "members", "--no-headers"); !strings.HasPrefix(errs, "degraded") {
		t.Errorf("the health is not on stderr: %q", errs)
	}
}

func TestHabits_EveryFlagHasItsOtherForms(t *testing.T) {
	t.Parallel()
	walk(newTree(t), func(_ []string, cmd *cobra.Command) {
		if err := cmd.ParseFlags([]string{"--json", "-v"}); err != nil {
			t.Errorf("%s: %v", cmd.CommandPath(), err)
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "duration" {
				err := f.Value.Set("1w1d1h")
				if got, _ := cmd.Flags().GetDuration(f.Name); err != nil || got != 193*time.Hour {
					t.Errorf("%s --%s 1w1d1h: %v, %v", cmd.CommandPath(), f.Name, got, err)
				}
			}
			if short := map[string]string{"yes": "-y", "follow": "-f", "watch": "-w"}[f.Name]; short != "" && !f.Hidden {
				if err := cmd.ParseFlags([]string{short}); err != nil || !f.Changed {
					t.Errorf("%s %s does not set --%s: %v", cmd.CommandPath(), short, f.Name, err)
				}
			}
		})
		if strings.Contains(cmd.UsageString(), "(default 0s)") {
			t.Errorf("the help of %s shows a default of 0s", cmd.CommandPath())
		}
	})
}

// The order of kubectl leads to every command of every noun.
func TestHabits_VerbBeforeItsNoun(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	nowhere := []string{dead(t)}
	root := newTree(t)
	walk(root, func(path []string, cmd *cobra.Command) {
		if len(path) != 2 || path[0] == "help" {
			return
		}
		if found, _, _ := root.Find(path[1:]); found != root {
			return // The verb is a command of its own.
		}
		exit, _, errs := run(t, nowhere, path[1], path[0], "x")
		if exit != 64 || !strings.Contains(errs, "try    "+cmd.CommandPath()) {
			t.Errorf("tidalctl %s %s x: exit %d, %s", path[1], path[0], exit, errs)
		}
	})
}

func TestHabits_GetTheRightHint(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	nowhere := []string{dead(t)}
	for line, want := range map[string]string{
		"get members -o wide":           "try    tidalctl members list -o wide\n",
		"get nodes":                     "try    tidalctl members list\n",
		"get members --removed":         "try    tidalctl members list --removed\n",
		"get events":                    "try    tidalctl events\n",
		"describe member us-east":       "try    tidalctl members show us-east\n",
		"delete collection films --yes": "try    tidalctl collections delete films --yes\n",
		"config use-context prod":       "try    tidalctl context use prod\n",
		"snapshot save /backups":        "try    tidalctl backup save /backups\n",
		"endpoint health":               "try    tidalctl status  #",
		"rollout restart":               "try    tidalctl rolling restart\n",
		"member add db4":                "try    tidalctl join",
		"members us-east":               "try    tidalctl members show us-east\n",
		"members list us-east":          "try    tidalctl members show us-east\n",
		"members show":                  "try    tidalctl members list\n",
		"memebrs lst":                   "try    tidalctl members list\n",
		"feed":                          "did you mean: feeds, recommend",
		"feed --user ada":               "tidalctl recommend",
		"feed list":                     "try    tidalctl feeds list\n",
		"status -w 5s":                  "--watch=5s",
		"status --json leader":          "--json takes no fields",
		"status -json":                  "two dashes: --json",
		"members -q":                    "-o name",
		"items -n films":                "--collection",
		"status --server http://a:1":    "--endpoint",
		"members rm a -f":               "--confirm=NAME",
		"members -w":                    "tidalctl status -w",
		"events --since 1y":             "1d or 2w",
		"ps -a":                         "try    tidalctl status  #",
		"get all":                       "try    tidalctl status\n",
		"stop us-east":                  "service manager",
		"keys nonsense":                 "try    tidalctl keys list  # an example\n",
		"members help":                  "try    tidalctl members list  # an example\n         tidalctl members --help",
		"recommend u7":                  "try    tidalctl recommend --user u7\n",
		"import data.csv":               "tidalctl import items data.csv  #",
		"leader":                        "prints the leader",
		"status -o jsonpath={.leader}":  "use a template to select fields",
		"export -o all.json":            "-o does not take a file name",
		"partition db3":                 "try    tidalctl partition --isolate db3 --for 20s\n",
		"partition --for 1m db3":        "try    tidalctl partition --for 1m --isolate db3\n",
		"partition --isolate db3":       "try    tidalctl partition --isolate db3 --for 20s\n",
		"isolate db3":                   "try    tidalctl partition --isolate db3 --for 20s\n",
		"remove db2":                    "try    tidalctl members remove db2  #",
		"config edit":                   "changes that file and restarts the members  [usage: unknown_command]\n  state  nothing changed\n  try    tidalctl config --help",
		"restart db2":                   "try    tidalctl members restart db2",
		"failover db2":                  "tidalctl members drain db2  #",
		"evict db2":                     "try    tidalctl members drain db2\n",
		"wait sunny":                    "expected leader, healthy",
	} {
		if exit, out, errs := run(t, nowhere, strings.Fields(line)...); exit != 64 || out != "" || !strings.Contains(errs, want) {
			t.Errorf("tidalctl %s: exit %d, want %q in\n%s%s", line, exit, want, out, errs)
		}
	}
}

func TestWait_TakesConditionsAsArguments(t *testing.T) {
	t.Parallel()
	exit, out, errs := run(t, []string{member(t, "ok")}, "wait", "healthy", "--for=leader", "-o", "go-template={{.condition}}")
	if exit != 0 || out != "healthy and leader\n" {
		t.Errorf("exit %d, %s%s", exit, out, errs)
	}
}

// Every command that only reads shows each request that it sends, and never the key.
func TestVerbose_ShowsEveryRequest(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const secret = "9f86d081884c7d65"
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	shown, asking := regexp.MustCompile(`(?m)^[A-Z]+ http://a:1/\S*  200  [0-9.]+ms  request r\\x1b7$`), 0
	walk(newTree(t), func(path []string, cmd *cobra.Command) {
		if impact, _ := ctl.ImpactOf(cmd); impact != ctl.ImpactRead || cmd.Name() == "top" || cmd.ValidateArgs(nil) != nil || cmd.Flags().Lookup("out") != nil {
			return
		}
		synctest.Test(t, func(t *testing.T) {
			streams, _, errs := iostreams.Test()
			streams.Notes = io.Discard
			f, serve := newFactory(t, streams, nil), withNames(t)
			var served atomic.Int64
			f.Transport = hosts{"a:1": func(w http.ResponseWriter, r *http.Request) {
				served.Add(1)
				w.Header().Set("X-Request-Id", "r\x1b7")
				serve(w, r)
			}}
			f.Env = func(name string) string { return map[string]string{"TIDALCTL_TOKEN_FILE": key}[name] }
			ctl.Run(t.Context(), f, verbs.All, append(slices.Clip(path), "-v", "--endpoint", "http://a:1", "--timeout", "1s"))
			if n := len(shown.FindAllString(errs.String(), -1)); n != int(served.Load()) || strings.Contains(errs.String(), secret) {
				t.Errorf("%s sent %d requests, and shows:\n%s", cmd.CommandPath(), served.Load(), errs)
			}
			asking += min(1, int(served.Load()))
		})
	})
	if asking < 15 {
		t.Errorf("only %d commands have sent a request", asking)
	}
	if _, _, errs := run(t, []string{dead(t)}, "status", "-v"); !strings.Contains(errs, "/cluster/status  failed") {
		t.Errorf("a request that failed is not shown:\n%s", errs)
	}
}

// Somebody who types these words wants the member to lose the leadership.
func TestHabits_NeverMakeAMemberLeadThatIsToStepDown(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"drain db2", "members drain db2", "stepdown db2", "step-down db2"} {
		if _, out, errs := run(t, nil, strings.Fields(line)...); strings.Contains(out+errs, "tidalctl promote db2") {
			t.Errorf("%s advises the opposite:\n%s%s", line, out, errs)
		} else if line != "members drain db2" && !strings.Contains(errs, "tidalctl members drain db2") {
			t.Errorf("%s does not advise the drain:\n%s%s", line, out, errs)
		}
	}
}
