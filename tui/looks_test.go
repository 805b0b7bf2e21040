package tui

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	tea "github.com/charmbracelet/bubbletea"
	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/requests"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

var framesDir = flag.String("frames", "", "write every tab with its colours into this `directory`, for testenv/demo to draw")

// withEveryTab is watching with polls of the feeds, the data and the requests too.
func withEveryTab(trouble bool) model {
	m := watching(trouble, 160, 48, theme.Options{})
	for _, r := range scenes.Feeds(m.now.Add(-119*time.Second), trouble) {
		r.Query.Tab = "feeds"
		m = m.withReport(r, m.now)
	}
	r := scenes.Data(viewmodel.TabChoices{}, trouble)[0]
	r.Query.Tab, r.At = "data", m.now
	return m.withReport(r, m.now).withReport(requestsReport(trouble, m.now), m.now).draw()
}

// requestsReport is a poll of the tab Requests. In trouble, the feeds of one key fail.
func requestsReport(trouble bool, at time.Time) viewmodel.Report {
	signals := api.RequestKind{Route: "POST /signals", Collection: "films", Key: "collector"}
	seen := api.Requests{Seconds: 300, Rows: []api.RequestRow{{RequestKind: signals, Count: 90_000, LastAt: at}}}
	if trouble {
		failed := api.RequestKind{Route: "GET /feed", Collection: "films", Key: "shop", Status: 503, Code: api.CodeShardUnavailable}
		seen.Rows = append(seen.Rows, api.RequestRow{RequestKind: failed, Count: 120, LastAt: at})
		seen.Latest = []api.Request{{RequestKind: failed, ID: "order-17", At: at}}
	}
	q := viewmodel.Query{Tab: "requests"}
	return viewmodel.Report{Query: q, At: at, Data: requests.NewReport(q, []traffic.Member{{Name: "us-east", Requests: seen}}, nil)}
}

// onTerminal returns the model on another terminal.
func onTerminal(m model, size [2]int, look theme.Options) model {
	m.width, m.height, m.theme = size[0], size[1], theme.New(look)
	return m.draw()
}

// eachTab calls check with each tab of a model.
func eachTab(m model, check func(title string, m model)) {
	for i, label := range m.labels() {
		check(strings.ToLower(label.Title), pressed(m, fmt.Sprint(i+1)))
	}
}

// Each list has a bar from its pointer to its other end, with many colours, with few and with none.
func TestLooks_EveryListHasASelectionBar(t *testing.T) {
	testenv.Slow(t)
	states := map[string]model{"calm": withEveryTab(false), "trouble": withEveryTab(true)}
	for name, look := range map[string]theme.Options{
		"": {Colors: theme.True}, "-light": {Colors: theme.True, Light: true}, "-256": {Colors: theme.Ansi256}, "-16": {Colors: theme.Ansi16}, "-mono": {Screen: true},
	} {
		on, _, _ := strings.Cut(theme.New(look).Selected.Render("x"), "x")
		for state, base := range states {
			for _, size := range [][2]int{{80, 24}, {160, 48}} {
				eachTab(onTerminal(base, size, look), func(title string, m model) {
					file := fmt.Sprintf("%s.%s%s.%dx%d.ansi", title, state, name, size[0], size[1])
					if name == "" || title == "cluster" || title == "shards" {
						keepFrame(t, file, m)
					}
					if m.current > 0 && len(m.page.Rows) == 0 {
						return
					}
					_, bar, _ := strings.Cut(m.View(), on)
					bar, _, _ = strings.Cut(bar, "\n")
					if on == "" || !strings.HasPrefix(ansi.Strip(bar), "▸ ") {
						t.Errorf("%s has no bar:\n%s", file, m.View())
					}
				})
			}
		}
	}
}

func keepFrame(t *testing.T, name string, m model) {
	t.Helper()
	if *framesDir == "" {
		return
	}
	if err := os.MkdirAll(*framesDir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*framesDir, name), []byte(m.View()+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestLooks_AConstantIsANumber(t *testing.T) {
	calm, trouble := withEveryTab(false), withEveryTab(true)
	shows(t, pressed(calm, "2"), "24 of 24 copies ready", "!─ ready copies")
	shows(t, pressed(trouble, "2"), "─ ready copies")
	shows(t, pressed(calm, "4"), "another member leads after the leader is cut off")
}

func TestLooks_AProtectedContextIsMarkedOnEveryTab(t *testing.T) {
	base := withEveryTab(true)
	for _, size := range [][2]int{{40, 12}, {60, 20}, {80, 24}, {160, 48}} {
		for _, look := range []theme.Options{{}, {Colors: theme.True}} {
			m := onTerminal(base, size, look)
			shows(t, m, "!PROTECTED")
			m.opts.Protected = true
			eachTab(m, func(title string, m model) {
				bar, _, _ := strings.Cut(m.View(), "\n")
				on, _, _ := strings.Cut(m.theme.BadgeProtected.Render("x"), "x")
				if !strings.Contains(bar, " PROTECTED ") || !strings.Contains(bar, on) || !strings.Contains(bar, "prod") {
					t.Errorf("the bar of %s at %v is %q", title, size, bar)
				}
				if title == "cluster" && look.Colors == theme.True && size[0] >= 80 {
					keepFrame(t, fmt.Sprintf("cluster.protected.%dx%d.ansi", size[0], size[1]), m)
				}
			})
		}
	}
}

// The members of a StatefulSet differ only in their last character, which no place may cut off.
func TestLooks_LongNamesStayDistinct(t *testing.T) {
	testenv.Slow(t)
	const prefix = "tidal-orders-production-eu-"
	cutName := regexp.MustCompile(`tid[a-z-]*…( |$|\n)`)
	base := withEveryTab(true)
	base.state, base.kept = viewmodel.State{}, nil
	for _, x := range shardedSamples(true) {
		x = scenes.Renamed(x, prefix)
		base.state, base.kept = base.state.Add(x), keep(base.kept, x)
	}
	for _, size := range [][2]int{{40, 12}, {60, 20}, {80, 24}, {120, 40}, {160, 48}} {
		eachTab(onTerminal(base, size, theme.Options{Colors: theme.True}), func(title string, m model) {
			frame := ansi.Strip(m.View())
			if !strings.Contains(frame, "3 does not respond.") || size[0] >= 80 && cutName.MatchString(frame) {
				t.Errorf("%s at %v does not name the problem, or cuts a name:\n%s", title, size, frame)
			}
			if (title == "cluster" || title == "shards") && (size[0] == 80 || size[0] == 160) {
				keepFrame(t, fmt.Sprintf("%s.long-names.%dx%d.ansi", title, size[0], size[1]), m)
			}
		})
	}
}

func TestLooks_TheContextNeverLeavesTheTopLine(t *testing.T) {
	for _, name := range []string{"prod", "orders-production-eu-west-1"} {
		for _, keys := range []string{"1", "5", "?", "a", ":", "l", "a enter"} {
			d := newDesk(t, func(o *Options, tool *fakeTool) {
				o.Cluster = name
				tool.checks = make([]api.Check, 50)
			})
			d.press(strings.Fields(keys)...)
			for _, size := range [][2]int{{30, 5}, {40, 12}, {60, 8}, {80, 24}, {160, 48}} {
				d.send(tea.WindowSizeMsg{Width: size[0], Height: size[1]})
				if top, _, _ := strings.Cut(d.View(), "\n"); !strings.Contains(top, name) {
					t.Errorf("after %q at %v, the top line is %q", keys, size, top)
				}
			}
		}
	}
}

func TestLooks_OnlyTheFirstTabHasWritesAndEvents(t *testing.T) {
	eachTab(withEveryTab(true), func(title string, m model) {
		for _, pane := range []string{"writes per second", "─ events", "worst lag"} {
			if strings.Contains(m.View(), pane) != (title == "cluster") {
				t.Errorf("%q in the tab %s:\n%s", pane, title, m.View())
			}
		}
	})
}

// Samples are further apart while no member responds, which must not distort the time axis.
func TestLooks_ChartsShareTheirTimeAxis(t *testing.T) {
	start := scenes.Start().Truncate(time.Minute)
	in := viewmodel.TabInput{Now: start.Add(time.Minute)}
	for _, second := range []time.Duration{0, 1, 2, 3, 30, 60} {
		in.Samples = append(in.Samples, viewmodel.Sample{At: start.Add(second * time.Second), Status: &api.Status{Term: uint64(second)}})
	}
	chart := in.HistorySection("term", 1, func(st *api.Status) float64 { return float64(st.Term) })
	if got := fmt.Sprint(chart.Plot.Columns(6)); got != "[30 30 30 60 60 60]" {
		t.Errorf("the columns are %s", got)
	}

	spans := regexp.MustCompile(`last \d\w+`).FindAllString(pressed(withEveryTab(true), "2").View(), -1)
	if len(spans) < 2 || len(slices.Compact(spans)) != 1 {
		t.Errorf("the charts of the shards cover %q", spans)
	}
}

func TestLooks_RequestsKeepRateAndLatency(t *testing.T) {
	long := api.RequestKind{
		Route: "POST /feeds/{name}/checkpoint", Collection: "catalogue-of-the-shop", Key: "storefront-production", Status: 503, Code: api.CodeShardUnavailable,
	}
	seen := api.Requests{Seconds: 1, Rows: []api.RequestRow{
		{RequestKind: long, Count: 12345, Histogram: []uint32{59, 12345}},
		{RequestKind: api.RequestKind{Route: "GET /own", Tool: true}, Count: 1},
	}}
	m := watching(false, 80, 24, theme.Options{})
	q := viewmodel.Query{Tab: "requests"}
	m = m.withReport(viewmodel.Report{Query: q, At: m.now, Data: requests.NewReport(q, []traffic.Member{{Requests: seen}}, nil)}, m.now)
	shows(t, pressed(m, "7"), "PER S   P99  FAILED", "12,345  32ms    100%", "!/own")
}

func TestLooks_RefusedConnectionsSuggestStartingTheMembers(t *testing.T) {
	m := sized(t, options(nil))
	m.now = m.now.Add(time.Minute)
	m.state = m.state.Add(viewmodel.Sample{At: m.now, Failures: []viewmodel.Failure{{Code: "refused"}, {Code: "refused"}}})
	shows(t, m.draw(), "Start tidald", "!network")
}

func TestLooks_ARefusalIsNoProblemOfTheNetwork(t *testing.T) {
	testenv.Slow(t)
	for code, want := range map[api.Code]string{
		api.CodeUnauthorized: "key is missing or was refused", api.CodeNotAllowed: "not allowed to read the status",
		"tls": "TLS handshake failed", "foreign": "not from this cluster", api.CodeInternal: "explain internal",
	} {
		// The second console has worked before, as when a key is revoked.
		for _, m := range []model{sized(t, options(nil)), watching(false, 80, 24, theme.Options{})} {
			m.now = m.now.Add(time.Minute)
			m.state = m.state.Add(viewmodel.Sample{At: m.now, Failures: []viewmodel.Failure{{Code: "timeout"}, {Code: string(code)}}})
			shows(t, m.draw(), want, "!network", "!No member responds")
		}
	}

	m := watching(true, 160, 48, theme.Options{})
	for _, r := range m.state.Good().Status.Regions {
		if r.Error != nil {
			r.Error.Code = api.RowUnauthenticated
		}
	}
	shows(t, pressed(m, "enter"), "eu-west fails authentication.", "its peer key", "!network")
}
