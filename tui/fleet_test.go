package tui

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	tea "github.com/charmbracelet/bubbletea"
	"github.com/charmbracelet/x/ansi"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel/fleet"
)

var fleetNow = time.Date(2026, 12, 17, 14, 22, 12, 0, time.UTC)

// fleetOf returns n clusters, of which the first few are in trouble.
func fleetOf(n int) []api.ClusterEvent {
	all := make([]api.ClusterEvent, n)
	for i := range all {
		since := fleetNow.Add(-time.Duration(190+i*97) * time.Second)
		e := api.ClusterEvent{
			ID: uint64(i + 1), Cluster: fmt.Sprintf("%s-%d", []string{"carts", "films", "pg"}[i%3], i), Kind: "started", Health: "ok", At: since, Since: since, Expect: "3m",
			Labels: map[string]string{"region": []string{"eu", "us", "東京", "sa", "af"}[i%5], "team": []string{"shop", "video", "data"}[i%3], "version": fmt.Sprintf("1.4.%d", i%4)},
		}
		switch {
		case i < 2:
			e.Health, e.Kind, e.Text, e.State = "critical", "no_leader", "no leader: ct-2 and ct-3 are down", []byte(`{"term":7,"voters":3,"up":1}`)
		case i < 5:
			e.Health, e.Kind, e.Text = "unknown", "silent", "silent; last health: ok"
		case i < 9:
			e.Health, e.Kind, e.Text = "degraded", "failover", "standby Amélie is missing\x1b[2J"
		}
		all[i] = e
	}
	return all
}

// fleetRig drives a screen. Its commands run only in finish, so a test decides what is still under way.
type fleetRig struct {
	*fleetModel
	index   fleet.Index
	pending []func(context.Context) tea.Msg
}

func (r *fleetRig) Clusters(context.Context) (*fleet.List, error) {
	return r.index.Apply(nil, false), nil
}

func (r *fleetRig) History(_ context.Context, cluster string) (h api.ClusterHistory, err error) {
	for i, health := range []string{"critical", "degraded", "ok", "degraded", "ok"} {
		h.Events = append(h.Events, api.ClusterEvent{At: fleetNow.Add(-time.Duration(3+i*41) * time.Minute), Kind: "report", Health: health, Text: cluster + " is " + health})
	}
	return h, nil
}

func newFleetRig(width, height int, clusters []api.ClusterEvent) *fleetRig {
	r := &fleetRig{}
	r.fleetModel = newFleet(FleetOptions{Source: r, Interval: time.Hour, Now: func() time.Time { return fleetNow }, Contexts: map[string]bool{"carts-0": true, "carts-6": true}})
	r.restart(func(f func(context.Context) tea.Msg) tea.Cmd {
		r.pending = append(r.pending, f)
		return nil
	})
	r.Update(tea.WindowSizeMsg{Width: width, Height: height})
	if clusters != nil {
		r.publish(clusters...)
	}
	return r.finish()
}

func (r *fleetRig) publish(changes ...api.ClusterEvent) {
	r.Update(fleetListMsg{list: r.index.Apply(changes, false)})
}

func (r *fleetRig) finish() *fleetRig {
	for len(r.pending) > 0 {
		next := r.pending[0]
		r.pending = r.pending[1:]
		r.Update(next(context.Background()))
	}
	return r
}

// press sends keys, which are separated by spaces, and reports whether the last one ends the program.
func (r *fleetRig) press(keys string) (quits bool) {
	named := map[string]tea.KeyType{"enter": tea.KeyEnter, "esc": tea.KeyEsc, "up": tea.KeyUp, "down": tea.KeyDown, "pgup": tea.KeyPgUp, "pgdown": tea.KeyPgDown, "space": tea.KeySpace}
	for key := range strings.FieldsSeq(keys) {
		msg := tea.KeyMsg{Type: tea.KeyRunes, Runes: []rune(key)}
		if kind, ok := named[key]; ok {
			msg = tea.KeyMsg{Type: kind}
		}
		_, cmd := r.Update(msg)
		quits = cmd != nil && cmd() == tea.QuitMsg{}
	}
	return quits
}

// pointed returns the cluster at which the frame draws the pointer.
func (r *fleetRig) pointed() string {
	_, after, _ := strings.Cut(r.View(), "▸ ")
	name, _, _ := strings.Cut(after, " ")
	return name
}

func TestFleet_Golden(t *testing.T) {
	t.Parallel()
	refused := fleetListMsg{err: errors.New("connection refused")}
	for _, size := range [][2]int{{80, 24}, {160, 48}} {
		var frames strings.Builder
		for _, scene := range []struct {
			name     string
			clusters []api.ClusterEvent
			keys     string
			failed   bool
		}{
			{name: "loading"},
			{name: "unreachable", failed: true},
			{name: "empty", clusters: fleetOf(0)},
			{name: "calm and few", clusters: fleetOf(12)[9:]},
			{name: "trouble", clusters: fleetOf(2000)},
			{name: "detail", clusters: fleetOf(2000), keys: "j enter"},
			{name: "scrolled and paused", clusters: fleetOf(2000), keys: "pgdown pgdown j space"},
			{name: "filter", clusters: fleetOf(2000), keys: "/ region=東京"},
			{name: "no match", clusters: fleetOf(20), keys: "/ zzz enter"},
			{name: "help", clusters: fleetOf(20), keys: "?"},
			{name: "old values", clusters: fleetOf(20), failed: true},
		} {
			r := newFleetRig(size[0], size[1], scene.clusters)
			r.press(scene.keys)
			if r.finish(); scene.failed {
				r.ReadAt = fleetNow.Add(-time.Minute)
				r.Update(refused)
			}
			fmt.Fprintf(&frames, "-- %s\n%s\n", scene.name, r.View())
		}
		path := filepath.Join("testdata", fmt.Sprintf("fleet.%dx%d.golden", size[0], size[1]))
		if *update {
			if err := os.WriteFile(path, []byte(frames.String()), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(path); err != nil || frames.String() != string(want) {
			t.Errorf("%s differs (go test -update writes it): %v\n%s", path, err, frames.String())
		}
	}
}

func TestFleet_Keys(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		keys, pointed, opening string
		quits                  bool
	}{
		{keys: "j down k", pointed: "films-1"},
		{keys: "up", pointed: "carts-0"},
		{keys: "pgdown", pointed: "films-19"},
		{keys: "G pgup", pointed: "pg-80"},
		{keys: "G j g", pointed: "carts-0"},
		{keys: "j j s", pointed: "pg-2"},
		{keys: "s G", pointed: "pg-98"},
		{keys: "/ !critical enter", pointed: "pg-2"},
		{keys: "/ PG-5 enter j esc", pointed: "pg-50"},
		{keys: "/ q"},
		{keys: "esc esc", pointed: "carts-0"},
		{keys: "j enter", pointed: "films-1"},
		{keys: "enter", pointed: "carts-0", opening: "carts-0", quits: true},
		{keys: "q", pointed: "carts-0", quits: true},
	} {
		r, quits := newFleetRig(80, 24, fleetOf(100)), false
		for key := range strings.FieldsSeq(tc.keys) {
			quits = r.press(key)
			r.finish()
		}
		if r.pointed() != tc.pointed || r.opening != tc.opening || quits != tc.quits {
			t.Errorf("%s: points at %q, opens %q, quits %t; want %+v", tc.keys, r.pointed(), r.opening, quits, tc)
		}
	}
}

func TestFleet_CursorStaysWithItsCluster(t *testing.T) {
	t.Parallel()
	all := fleetOf(100)
	r := newFleetRig(80, 24, all)
	r.press("G k")
	all[98].Health = "critical"
	if r.publish(all[98]); r.pointed() != "pg-98" || r.Cursor != 2 {
		t.Errorf("after it became critical, the cursor is on %q in row %d", r.pointed(), r.Cursor)
	}
	if r.publish(api.ClusterEvent{Cluster: "pg-98", Removed: true}); r.pointed() != "pg-2" {
		t.Errorf("after it was removed, the cursor is on %q, want its neighbour", r.pointed())
	}
}

func TestFleet_KeysDoNotWaitForCommands(t *testing.T) {
	t.Parallel()
	r := newFleetRig(160, 48, fleetOf(100))
	r.press("r / films enter j j r") // the hub does not respond, and the filter has not run yet
	if r.pointed() != "pg-2" || len(r.pending) != 3 {
		t.Errorf("the cursor is on %q with %d commands under way, want pg-2 and one look, one filter and one history", r.pointed(), len(r.pending))
	}
	if r.finish(); r.Rows.Len() != 33 || r.State.History.Cluster != "films-1" {
		t.Errorf("in the end there are %d rows and the events of %q", r.Rows.Len(), r.State.History.Cluster)
	}
}

func TestFleet_PauseKeepsTheList(t *testing.T) {
	t.Parallel()
	r := newFleetRig(80, 24, fleetOf(10))
	r.press("space")
	if r.publish(fleetOf(20)...); r.finish().Rows.Len() != 10 {
		t.Errorf("paused: %d rows", r.Rows.Len())
	}
	if r.press("space"); r.finish().Rows.Len() != 20 {
		t.Errorf("continued: %d rows", r.Rows.Len())
	}
}

func TestBuildFleet_SaysThatTheDataIsStale(t *testing.T) {
	t.Parallel()
	since := time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)
	list := fleet.Worst(api.FleetStatus{Rows: []api.ClusterEvent{{Cluster: "a", Health: api.HealthOK}}})
	list = list.Stale(&api.FleetStale{Cause: api.StaleSource, Since: &since, Detail: "no MySQL"})
	f := fleet.Build(fleet.State{Rows: fleet.Query{List: list}.Rows()}, since.Add(time.Minute), 10)
	if f.Shared.Level != "UNKNOWN" || !f.Shared.Old || !strings.Contains(f.Notice, "stale since 2020-01-02T03:04:05Z") {
		t.Errorf("level %s, old %t, notice %q", f.Shared.Level, f.Shared.Old, f.Notice)
	}
}

// After any keys and changes, the rows are those of a list made from scratch, and the frame fits and has no control characters.
func TestFleet_AnyKeysAndChanges(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		width, height := rapid.IntRange(1, 200).Draw(t, "width"), rapid.IntRange(1, 60).Draw(t, "height")
		r, latest := newFleetRig(width, height, fleetOf(0)), map[string]api.ClusterEvent{}
		text := rapid.SampledFrom([]string{"", "eu", "\x1b]0;x\a", "東京\u202e\n\u009b", strings.Repeat("é", 300)})
		t.Repeat(map[string]func(*rapid.T){
			"key": func(t *rapid.T) {
				r.press(rapid.SampledFrom(strings.Fields("j k G g pgup pgdown / e ! enter esc i s ?")).Draw(t, "key"))
			},
			"finish": func(*rapid.T) { r.finish() },
			"publish": func(t *rapid.T) {
				var changes []api.ClusterEvent
				for _, n := range rapid.SliceOfNDistinct(rapid.IntRange(0, 30), 0, 9, rapid.ID).Draw(t, "clusters") {
					s := text.Draw(t, "text")
					e := api.ClusterEvent{
						Cluster: fmt.Sprint("東", n), Text: s, Kind: s, State: []byte(s), Labels: map[string]string{s: s}, Removed: rapid.IntRange(0, 4).Draw(t, "removed") == 4,
						Health: rapid.SampledFrom([]string{"ok", "degraded", "critical", s}).Draw(t, "health"), Since: fleetNow.Add(-time.Duration(len(s))),
					}
					changes, latest[e.Cluster] = append(changes, e), e
				}
				r.publish(changes...)
			},
			"": func(t *rapid.T) {
				lines := strings.Split(r.View(), "\n")
				if len(lines) != height || slices.ContainsFunc(lines, func(l string) bool {
					return ansi.StringWidth(l) != width || strings.ContainsAny(l, "\x1b\a\u202e\u009b")
				}) {
					t.Fatalf("the frame is not %dx%d of plain text: %q", width, height, lines)
				}
			},
		})
		var all []api.ClusterEvent
		for _, e := range latest {
			all = append(all, e)
		}
		q := r.finish().Rows.Query
		q.List, q.Filter = new(fleet.Index).Apply(all, false), r.Filter
		describe := func(rows fleet.Rows) string {
			f := fleet.Build(fleet.State{Rows: rows}, fleetNow, 100)
			return fmt.Sprint(f.Rows, f.Healths, f.Groups)
		}
		if got, want := describe(r.Rows), describe(q.Rows()); got != want {
			t.Fatalf("the list is\n%s\nwant\n%s", got, want)
		}
	})
}

// BenchmarkFleet measures what the goroutine of the screen does for a key and for a new list, each with its frame at 160x48,
// and what commands do in the background.
func BenchmarkFleet(b *testing.B) {
	for _, n := range []int{100, 100_000} {
		all := fleetOf(n)
		r := newFleetRig(160, 48, all)
		r.theme = theme.New(theme.Options{Colors: theme.True})
		changes := make([]api.ClusterEvent, 100)
		for i := range changes {
			changes[i] = all[i*n/100]
		}
		lists := []*fleet.List{r.index.Apply(changes, false), r.index.Apply(changes, false)}
		run := func(name string, step func(i int)) {
			b.Run(fmt.Sprintf("%s/clusters=%d", name, n), func(b *testing.B) {
				b.ReportAllocs()
				for i := 0; b.Loop(); i++ {
					step(i)
				}
			})
		}
		run("key", func(i int) {
			r.press([]string{"pgdown", "j", "G", "pgup", "k", "g"}[i%6])
			r.finish().View()
		})
		run("update", func(i int) {
			r.Update(fleetListMsg{list: lists[i%2]})
			r.View()
		})
		run("background-100-changes", func(int) { r.index.Apply(changes, false) })
		run("background-filter", func(int) { fleet.Query{List: lists[0], Filter: "region=eu"}.Rows() })
	}
}

func TestFleet_NamesItsContextInTheTopLine(t *testing.T) {
	for _, size := range [][2]int{{40, 12}, {80, 24}, {160, 48}} {
		r := newFleetRig(size[0], size[1], nil)
		r.opts.Cluster = "hub-production"
		r.publish(fleetOf(20)...)
		if top, _, _ := strings.Cut(r.View(), "\n"); !strings.Contains(top, "hub-production") {
			t.Errorf("at %v, the top line is %q", size, top)
		}
	}
}
