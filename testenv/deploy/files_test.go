// Package deploy checks the files of deploy/: that what they name exists, and that members start as they say.
package deploy

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv"
)

// files is deploy/, seen from this package.
const files = "../../deploy/"

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// decode reads a YAML file into v.
func decode(t *testing.T, name string, v any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(read(t, name)), v); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

// rule is one alert.
type rule struct {
	Alert, Expr string
	Labels      map[string]string
	Annotations struct{ Summary, Command string }
}

// command returns the rule's command as its symptom has it, with placeholders for the member and the store.
func (r rule) command() string {
	command := regexp.MustCompile(`\{\{ with .*\{\{ end \}\}`).ReplaceAllString(r.Annotations.Command, "{member}")
	return strings.ReplaceAll(command, "STORE", "{store}")
}

func alerts(t *testing.T) []rule {
	t.Helper()
	var doc struct{ Groups []struct{ Rules []rule } }
	decode(t, files+"prometheus/rules.yaml", &doc)
	return doc.Groups[0].Rules
}

// queries returns what the dashboard asks Prometheus, by panel.
func queries(t *testing.T) map[string]string {
	t.Helper()
	var doc struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(read(t, files+"grafana/tidal.json")), &doc); err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, p := range doc.Panels {
		for _, target := range p.Targets {
			all[p.Title] = target.Expr
		}
	}
	return all
}

// A test of package daemon keeps METRICS.md equal to what a member exports.
func TestQueries_NameMetricsOfMembers(t *testing.T) {
	t.Parallel()
	exported := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `(tidal_\\w+)` \\| (\\w+)").FindAllStringSubmatch(read(t, "../../daemon/METRICS.md"), -1) {
		if name := row[1]; row[2] == "histogram" {
			exported[name+"_bucket"], exported[name+"_sum"], exported[name+"_count"] = true, true, true
		} else {
			exported[name] = true
		}
	}
	// The follower of the log exports a metric of its own.
	for _, row := range regexp.MustCompile(`# TYPE (tidal_\w+)`).FindAllStringSubmatch(read(t, "../../ctl/verbs/backup/metrics.go"), -1) {
		exported[row[1]] = true
	}
	all := queries(t)
	for _, r := range alerts(t) {
		all[r.Alert] = r.Expr
	}
	for where, query := range all {
		for _, name := range regexp.MustCompile(`tidal_\w+`).FindAllString(query, -1) {
			if !exported[name] {
				t.Errorf("%s: no member exports %s", where, name)
			}
		}
	}
}

// The command of an alert or a check is one that tidalctl has.
func TestAlerts_NameCommands(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	commands := map[string]string{}
	for _, c := range doctor.Symptoms() {
		commands[c.Name] = c.Command
	}
	for _, r := range alerts(t) {
		commands[r.Alert] = r.command()
	}
	for where, command := range commands {
		io, _, _ := iostreams.Test()
		root := ctl.NewRoot(&ctl.Factory{IO: io, Env: func(string) string { return "" }}, verbs.All)
		name, args, _ := strings.Cut(command, " ")
		cmd, rest, err := root.Find(strings.Fields(args))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if err == nil {
			err = cmd.ValidateArgs(cmd.Flags().Args())
		}
		onlyGroups := cmd.HasSubCommands() && !strings.Contains(cmd.Example, command+"\n") // `shards` also runs alone
		if name != "tidalctl" || err != nil || !cmd.HasParent() || onlyGroups {
			t.Errorf("%s: %q is no command: %v", where, command, err)
		}
	}
}

// Every alert has a check of `tidalctl doctor` with the same name, severity and command.
func TestAlerts_AreChecksOfTheDoctor(t *testing.T) {
	t.Parallel()
	checks := map[string]doctor.Symptom{}
	for _, c := range doctor.Symptoms() {
		checks[c.AlertName()] = c
	}
	for _, r := range alerts(t) {
		c, ok := checks[r.Alert]
		if !ok {
			t.Errorf("%s has no check in ctl/doctor", r.Alert)
		} else if c.Severity != r.Labels["severity"] || c.Command != r.command() {
			t.Errorf("%s is %s, %q; the check %s is %s, %q", r.Alert, r.Labels["severity"], r.Annotations.Command, c.Name, c.Severity, c.Command)
		}
	}
}

// Every member of a deployed configuration can start with it. A setting that does not exist is an error.
func TestConfigurations_AreValid(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"kubernetes/tidal.yaml", "container/tidal.yaml", "systemd/tidal.yaml"} {
		names, err := config.Names(files + file)
		if err != nil || len(names) != 3 {
			t.Errorf("%s: members %v, %v; want 3", file, names, err)
		}
		for _, name := range names {
			if _, err := config.Load(config.Flags{Config: files + file, Name: name}, func(string) string { return "" }); err != nil {
				t.Errorf("%s as %s: %v", file, name, err)
			}
		}
	}
}

// What keeps a member from starting can pass without an operator, also where tidald calls it a matter of configuration: a
// clock that is not set yet, an address that comes late, a certificate that is renewed a moment after the boot.
func TestUnit_StartsAMemberAgainAfterEveryFailure(t *testing.T) {
	t.Parallel()
	if unit := read(t, files+"systemd/tidald.service"); !strings.Contains(unit, "\nRestart=always\n") || strings.Contains(unit, "\nRestartPreventExitStatus=") {
		t.Error("systemd does not start every member again")
	}
}

// Each file is read by the program that it is for, where that is installed.
func TestFiles_SuitTheirPrograms(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	// Prometheus parses the queries of the dashboard as rules.
	type recorded struct {
		Record string `yaml:"record"`
		Expr   string `yaml:"expr"`
	}
	var rules []recorded
	for _, query := range queries(t) {
		rules = append(rules, recorded{"a:b", strings.ReplaceAll(query, "$__rate_interval", "1m")})
	}
	dashboard := filepath.Join(t.TempDir(), "dashboard.yaml")
	text, err := yaml.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dashboard, text, 0o600); err != nil {
		t.Fatal(err)
	}
	unit := files + "systemd/tidald.service"
	agent := files + "systemd/tidal-backup.service"
	for _, c := range [][]string{
		{"promtool", "check", "rules", "--lint=none", dashboard},
		{"promtool", "check", "rules", "--lint-fatal", files + "prometheus/rules.yaml"},
		{"promtool", "test", "rules", files + "prometheus/rules_test.yaml"},
		{"systemd-analyze", "verify", "--man=no", unit},
		{"systemd-analyze", "security", "--offline=true", "--threshold=20", unit},
		{"systemd-analyze", "verify", "--man=no", agent},
		{"systemd-analyze", "security", "--offline=true", "--threshold=20", agent},
	} {
		t.Run(strings.Join(c[:3], " "), func(t *testing.T) {
			t.Parallel()
			if _, err := exec.LookPath(c[0]); err != nil {
				t.Skipf("%s is not installed", c[0])
			}
			out, err := exec.CommandContext(t.Context(), c[0], c[1:]...).CombinedOutput()
			lines := slices.DeleteFunc(strings.Split(string(out), "\n"), func(line string) bool {
				return line == "" || strings.Contains(line, "/usr/bin/tidald is not executable") || strings.Contains(line, "/usr/bin/tidalctl is not executable") // it is not installed here
			})
			// verify returns 0 for a key that does not exist, and prints a line.
			if c[1] == "verify" && len(lines) > 0 || c[1] != "verify" && err != nil {
				t.Errorf("%v\n%s", err, strings.Join(lines, "\n"))
			}
		})
	}
}
