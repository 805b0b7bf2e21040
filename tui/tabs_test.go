package tui

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
	"github.com/tidaldb/tidal/tui/viewmodel/operations"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

var update = flag.Bool("update", false, "write the golden frames")

// shows fails unless the frame has each text; one that begins with "!" must be absent.
func shows(t *testing.T, m model, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if absent, negated := strings.CutPrefix(text, "!"); negated == strings.Contains(m.View(), absent) {
			t.Errorf("want %q in:\n%s", text, m.View())
		}
	}
}

func TestTabs_Golden(t *testing.T) {
	for name, key := range map[string]string{"shards": "2", "operations": "4", "checks": "5"} {
		for scene, trouble := range map[string]bool{"calm": false, "trouble": true} {
			for _, size := range [][2]int{{80, 24}, {160, 48}} {
				got := pressed(watching(trouble, size[0], size[1], theme.Options{}), key).View() + "\n"
				path := filepath.Join("testdata", "tabs", fmt.Sprintf("%s.%s.%dx%d.golden", name, scene, size[0], size[1]))
				if *update {
					if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
						t.Fatal(err)
					}
				}
				if want, err := os.ReadFile(path); err != nil || got != string(want) {
					t.Errorf("%s differs (go test -update writes it; error %v):\n%s\nwant:\n%s", path, err, got, want)
				}
			}
		}
	}
}

func TestTabs_FitEverySize(t *testing.T) {
	testenv.Slow(t)
	base := watching(true, 80, 24, theme.Options{Colors: theme.True})
	for _, keys := range [][]string{{"2"}, {"2", "enter", "G"}, {"3"}, {"4"}, {"4", "j", "enter"}, {"5", "G"}, {"5", "?"}, {"5", "/", "z", "z"}, {"6"}} {
		m := pressed(base, keys...)
		for _, m.width = range []int{1, 7, 39, 40, 61, 80, 119, 120, 233} {
			for _, m.height = range []int{1, 2, 3, 5, 9, 12, 17, 21, 24, 70} {
				lines := strings.Split(m.draw().View(), "\n")
				if len(lines) != m.height || slices.ContainsFunc(lines, func(l string) bool { return ansi.StringWidth(l) > m.width }) {
					t.Fatalf("%q at %dx%d has %d lines:\n%s", keys, m.width, m.height, len(lines), strings.Join(lines, "\n"))
				}
			}
		}
	}
}

func TestTabs_KeysAndSelection(t *testing.T) {
	base := watching(true, 80, 24, theme.Options{})
	for _, c := range []struct{ keys, selection, suggested string }{
		{"2", "shard 1 [1 us-east]", base.screen.Next.Command},
		{"tab l l l", "shard 1 [1 ap-south]", base.screen.Next.Command},
		{"2 j j", "shard 3 [3 ap-south]", "tidalctl reseed ap-south --shard 3"},
		{"2 j 5 j 2", "shard 2 [2 eu-west]", "tidalctl why eu-west"},
		{"2 j enter j esc esc esc", "shard 2 [2 eu-west]", "tidalctl why eu-west"},
		{"2 / f a i l enter", "shard 3 [3 ap-south]", "tidalctl reseed ap-south --shard 3"},
		{"2 / q 1 enter", "  []", base.screen.Next.Command},
		{"4", "fault f-0ac8 [f-0ac8]", "tidalctl heal f-0ac8"},
		{"4 j", "operation 77d1 [77d1]", base.screen.Next.Command},
		{"4 pgdown", "drill leader-loss [leader-loss]", base.screen.Next.Command},
		{"shift+tab shift+tab shift+tab / b a c k u p _ enter", "finding backup_age []", "tidalctl backup save s3://backups/prod"},
		{"5 1", "member eu-west [eu-west]", base.screen.Next.Command},
	} {
		m := pressed(base, strings.Fields(c.keys)...)
		kind, name, args := m.selection()
		if got := fmt.Sprintf("%s %s %v", kind, name, args); got != c.selection || m.suggested() != c.suggested || m.typing() {
			t.Errorf("%s selects %q and suggests %q (typing: %t), want %q and %q", c.keys, got, m.suggested(), m.typing(), c.selection, c.suggested)
		}
	}
	if !pressed(base, "2", "/").typing() {
		t.Error("a filter is not typing")
	}
	if _, cmd := pressed(base, "5").onKey("esc"); cmd != nil {
		t.Error("esc has a command")
	}
}

// A new operation above the cursor does not take it, and the detail of a row that is gone closes.
func TestTabs_TheCursorStaysWithItsRow(t *testing.T) {
	m := pressed(watching(false, 80, 24, theme.Options{}), "4", "j", "enter")
	report := func(ops ...api.Operation) {
		m = m.withReport(viewmodel.Report{Query: viewmodel.Query{Tab: "operations"}, At: m.now, Data: operations.Report{Operations: ops}}, m.now).draw()
	}
	first, second := operation("a", "heal", "", api.OperationDone, 290), operation("b", "promote", "eu-west", api.OperationDone, 280)
	report(first, second, operation("91c2", "reconcile", "eu-north", api.OperationDone, 0))
	shows(t, m, "── reconcile eu-north", "esc back")
	report(first, second)
	shows(t, m, "── operations", "!esc back")
}

func TestTabs_ADotEndsAllIsWell(t *testing.T) {
	calm := watching(false, 80, 24, theme.Options{})
	shows(t, calm, "All is well", "6 Data", "prod", "!Checks ●", "!Operations ●", "!Shards ●")
	with := func(tab string, data any) model {
		return calm.withReport(viewmodel.Report{Query: viewmodel.Query{Tab: tab}, At: calm.now, Data: data}, calm.now).draw()
	}
	for _, key := range []string{"1", "2", "3", "4", "6"} {
		shows(t, pressed(with("checks", checks.BackupsReport{Store: "/backups"}), key), "Checks ●", "No backup was found.", "!All is well")
	}
	shows(t, with("checks", checks.BackupsReport{Store: "/backups", Error: "denied"}), "Checks ●", "!All is well")

	failed := operation("a", "reseed", "eu-west", api.OperationFailed, 280)
	refused, old := failed, operation("a", "reseed", "eu-west", api.OperationFailed, -60)
	refused.Problem = &api.Problem{Status: 409, Effect: api.EffectNone}
	ops := func(all ...api.Operation) model {
		return with("operations", operations.Report{Operations: all})
	}
	shows(t, ops(failed), "Operations ●", "The operation reseed eu-west failed.")
	for _, m := range []model{ops(refused), ops(old), ops(operation("b", "reseed", "eu-west", api.OperationDone, 290), failed)} {
		shows(t, m, "!Operations ●", "All is well")
	}
	shows(t, ops(operation("c", "reconcile", "eu-west", api.OperationFailed, 280)), "!Operations ●", "All is well")
}

func TestTabs_WithoutContent(t *testing.T) {
	m := watching(false, 80, 24, theme.Options{})
	m.state = m.state.Add(viewmodel.Sample{At: m.now, Status: new(scenes.Status(scenes.Members(5), 59))})
	m = m.withReport(viewmodel.Report{Query: viewmodel.Query{Tab: "operations"}, At: m.now, Data: operations.Report{}}, m.now)
	shows(t, pressed(m, "2"), "This cluster has none.", `curl -X PUT -d '{"sharded":true}' 10.0.0.2:9501/collections/NAME`)
	shows(t, pressed(m, "4"), "There are none yet.", "tidalctl drill run leader-loss")
	shows(t, pressed(sized(t, options(nil)), "2"), "Waiting for the cluster.", "!has none")
}

// With more members than columns, each copy names its member.
func TestTabs_ShardsOfALargeCluster(t *testing.T) {
	m := watching(false, 80, 24, theme.Options{})
	st := scenes.Status(scenes.Members(12), 59)
	for n := range 4 {
		s := api.Shard{Shard: n + 1}
		for _, r := range st.Regions[3*n : 3*n+3] {
			s.Copies = append(s.Copies, api.ShardCopy{Member: r.Name, State: api.CopyReady})
		}
		st.Shards = append(st.Shards, s)
	}
	st.Shards[3].Copies[2].State = api.CopyUnreachable
	m.state = m.state.Add(viewmodel.Sample{At: m.now, Status: &st})
	shows(t, pressed(m, "2"), "COPY 3", "✕ member-011  1 disk", "2 disks")
}

func TestTabs_TextStaysText(t *testing.T) {
	const hostile = "\x1b[2J\x07\n東京"
	op := operation(hostile, hostile, hostile, api.OperationFailed, 290)
	op.KeyName, op.Result, op.Problem = hostile, []byte(`{"\u001b[2J":"\u001b[2J"}`), &api.Problem{Detail: hostile, Try: hostile, Checks: []api.Check{{Code: hostile, Detail: hostile}}}
	m := watching(false, 160, 48, theme.Options{})
	for _, r := range []viewmodel.Report{
		{Query: viewmodel.Query{Tab: "operations"}, At: m.now, Data: operations.Report{Operations: []api.Operation{op}, Silent: []string{hostile}}},
		{Query: viewmodel.Query{Tab: "checks"}, At: m.now, Data: checks.BackupsReport{Store: hostile, Error: hostile}},
	} {
		m = m.withReport(r, m.now)
	}
	for _, key := range []string{"4", "5"} {
		got := pressed(m, key)
		if shows(t, got, `\x1b[2J`, "東京", "!\x1b", "!\x07"); strings.Count(got.View(), "\n") != 47 {
			t.Errorf("tab %s has not 48 lines", key)
		}
	}
}

func TestTabs_OldValuesAreShownAsOld(t *testing.T) {
	m := watching(false, 80, 24, theme.Options{})
	m.now = m.now.Add(time.Minute)
	shows(t, pressed(m, "2"), "As last seen.", "from us-west 1m0s ago")
	shows(t, pressed(m, "4"), "As of 1m0s ago.")
	shows(t, pressed(m, "5"), "As last seen.")
}

// BenchmarkTabs measures the work of the model at 160x48 with five minutes of history. "second" is one status and one
// report with their frames, as a share of a core at one update a second. "key" is a key up to its frame while no member
// responds and every poll hangs.
func BenchmarkTabs(b *testing.B) {
	base := watching(true, 160, 48, theme.Options{Colors: theme.True})
	last := base.state.Good()
	second := func(m model) model {
		x := last
		x.At = m.now.Add(time.Second)
		next, _ := m.Update(sampleMsg{sample: x})
		return next.(model).withReport(sceneReports(true, x.At)[0], x.At).draw()
	}
	for range 300 {
		base = second(base)
	}
	for i, label := range base.labels() {
		start := pressed(base, fmt.Sprint(i+1))
		b.Run("second/"+label.Title, func(b *testing.B) {
			m := start
			for b.Loop() {
				m = second(m)
			}
			b.ReportMetric(100*b.Elapsed().Seconds()/float64(b.N), "%core")
		})
		b.Run("key/"+label.Title, func(b *testing.B) {
			m := start
			m.opts.Poller = pollerFunc(nil) // its commands are never run, so they never end
			next, _ := m.Update(sampleMsg{sample: viewmodel.Sample{At: m.now.Add(time.Minute)}})
			m = next.(model)
			for n := 0; b.Loop(); n++ {
				m = pressed(m, []string{"j", "k"}[n%2])
			}
			b.ReportMetric(1000*b.Elapsed().Seconds()/float64(b.N), "ms/key")
		})
	}
}

func TestTabs_ASmallScreenReachesTheOldestBackup(t *testing.T) {
	shows(t, pressed(watching(true, 80, 14, theme.Options{}), "5", "enter", "G"), "2a6f01c8")
}
