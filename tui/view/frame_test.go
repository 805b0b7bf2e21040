package view_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/view"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

var update = flag.Bool("update", false, "write the golden files")

// sizes are those at which the layout differs. The tab bar takes one line of the usual terminals.
var sizes = [][2]int{{40, 12}, {80, 23}, {120, 39}, {160, 47}, {200, 50}, {120, 30}}

// screen is what a watcher of a scene sees 400 ms after its last sample; of silence, some time later.
func screen(s scenes.Scene, c viewmodel.Choices) viewmodel.Screen {
	var state viewmodel.State
	now := scenes.Start()
	for _, sample := range s.Samples {
		state, now = state.Add(sample), sample.At
	}
	e := viewmodel.Setting{
		Now: now.Add(400 * time.Millisecond), Interval: time.Second,
		Endpoints: []string{"http://10.0.0.1:9501", "http://10.0.0.2:9501", "http://10.0.0.3:9501"},
		Keys: []viewmodel.Key{
			{Key: "?", Word: "help"}, {Key: "/", Word: "filter"}, {Key: "enter", Word: "detail"}, {Key: "m", Word: "links"},
			{Key: "space", Word: "pause"}, {Key: "[ ]", Word: "time"}, {Key: "s", Word: "sort"}, {Key: "q", Word: "quit"},
		},
	}
	if c.Help {
		e.Help = []string{"?       this help"}
	}
	return viewmodel.Build(state, c, e)
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name+".golden")
	if *update {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s differs (go test -update writes it):\n%s\nwant:\n%s", path, got, want)
	}
}

// escape makes escape sequences readable in a golden file.
func escape(s string) string { return strings.ReplaceAll(s, "\x1b", "␛") }

func TestFrame_Golden(t *testing.T) {
	for _, scene := range scenes.All() {
		for _, size := range sizes {
			t.Run(fmt.Sprintf("%s/%dx%d", scene.Name, size[0], size[1]), func(t *testing.T) {
				s := screen(scene, viewmodel.Choices{})
				golden(t, fmt.Sprintf("%s/%dx%d", scene.Name, size[0], size[1]), view.Frame(s, size[0], size[1], theme.New(theme.Options{}))+"\n")
			})
		}
		golden(t, scene.Name+"/plain", view.Plain(screen(scene, viewmodel.Choices{}), true))
	}
}

// One scene in every look.
func TestFrame_GoldenThemes(t *testing.T) {
	s := screen(scenes.Named("reseed"), viewmodel.Choices{})
	for name, o := range map[string]theme.Options{
		"dark": {Colors: theme.True}, "light": {Colors: theme.True, Light: true}, "few": {Colors: theme.Ansi16}, "ascii": {ASCII: true},
	} {
		golden(t, "themes/"+name, escape(view.Frame(s, 80, 24, theme.New(o)))+"\n")
	}
	golden(t, "themes/ascii.120x40", view.Frame(s, 120, 40, theme.New(theme.Options{ASCII: true}))+"\n")
}

func TestFrame_GoldenChoices(t *testing.T) {
	for name, c := range map[string]viewmodel.Choices{
		"detail": {Cursor: "ap-south", Pane: viewmodel.PaneDetail},
		"links":  {Pane: viewmodel.PaneLinks},
		"help":   {Help: true},
		"filter": {Filter: "us-", Filtering: true},
		"lag":    {Order: viewmodel.ByLag, Cursor: "us-west"},
	} {
		for _, size := range sizes[1:3] {
			got := view.Frame(screen(scenes.Named("reseed"), c), size[0], size[1], theme.New(theme.Options{}))
			golden(t, fmt.Sprintf("choices/%s.%dx%d", name, size[0], size[1]), got+"\n")
		}
	}
	crowd := view.Frame(screen(scenes.Named("crowd"), viewmodel.Choices{Cursor: "member-050", Pane: viewmodel.PaneDetail}), 80, 24, theme.New(theme.Options{}))
	golden(t, "choices/crowd.80x24", crowd+"\n")
}

// A member that is opened shows its checks, its copies, and the events about it alone.
func TestFrame_GoldenMember(t *testing.T) {
	scene := scenes.Named("reseed")
	last := &scene.Samples[len(scene.Samples)-1]
	last.Status.Shards = []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "sa-east", State: api.CopyReady, DiskBytes: 3 << 30}}}}
	last.Why = &api.Why{Member: "sa-east", Questions: []api.Question{
		{Question: "ready", OK: true, Detail: "yes", Checks: []api.Check{{Code: "replica", OK: true, Detail: "its replica is open"}}},
		{Question: "voter", Detail: "not yet", Checks: []api.Check{
			{Code: "reachable", OK: true, Detail: "it responds to the leader"},
			{Code: "lag", Detail: "it is too far behind", Measured: new(5214.0), Threshold: new(100.0), Unit: "entries"},
		}},
	}}
	for _, size := range sizes[1:4] {
		got := view.Frame(screen(scene, viewmodel.Choices{Cursor: "sa-east", Pane: viewmodel.PaneDetail}), size[0], size[1], theme.New(theme.Options{}))
		golden(t, fmt.Sprintf("choices/member.%dx%d", size[0], size[1]), got+"\n")
		if !strings.Contains(got, "it is too far behind") || !strings.Contains(got, "shard 1 ready") || strings.Contains(got, "elected leader") {
			t.Errorf("%v:\n%s", size, got)
		}
	}
}

var sgr = regexp.MustCompile("\x1b\\[[0-9;]*m")

// Colour only repeats what words and shapes say.
func TestFrame_ReadsTheSameWithoutColor(t *testing.T) {
	testenv.Slow(t)
	for _, scene := range scenes.All() {
		for _, size := range sizes {
			s := screen(scene, viewmodel.Choices{})
			plain := view.Frame(s, size[0], size[1], theme.New(theme.Options{}))
			for _, colors := range []theme.Colors{theme.Ansi16, theme.Ansi256, theme.True} {
				got := sgr.ReplaceAllString(view.Frame(s, size[0], size[1], theme.New(theme.Options{Colors: colors})), "")
				if got != plain {
					t.Errorf("%s at %v in %d colours, stripped:\n%s\nwant:\n%s", scene.Name, size, colors, got, plain)
				}
			}
		}
	}
}

// hostile is a cluster whose members send text that must not reach a terminal.
func hostile() scenes.Scene {
	s := scenes.Large(40, 3)
	for _, sample := range s.Samples {
		for i := range sample.Status.Regions {
			sample.Status.Regions[i].Name += []string{"\x1b[2J", "\xff\xfe", "日本語日本語日本語", "\u202e\u0301e\u0301", strings.Repeat("x", 300), "\r\n", ""}[i%7]
		}
		scenes.Because(sample.Status, "degraded\x1b]0;owned\x07", "member_behind", "us-east", strings.Repeat("\x9b31m長", 5000))
	}
	return s
}

// Whatever the size and whatever the cluster says, a frame fits and is harmless.
func TestFrame_FitsAnySize(t *testing.T) {
	testenv.Slow(t)
	everything := append(scenes.All(), hostile(), scenes.Large(0, 1), scenes.Large(1, 2))
	for _, scene := range everything {
		for ci, c := range []viewmodel.Choices{{}, {Pane: viewmodel.PaneDetail}, {Pane: viewmodel.PaneLinks}, {Help: true}, {Filtering: true, Filter: "日\x1b"}} {
			s := screen(scene, c)
			for _, th := range []theme.Theme{theme.New(theme.Options{ASCII: true}), theme.New(theme.Options{Colors: theme.True})} {
				// Every size near the limits of a layout; of the others a sample that moves with the scene.
				for h := 1; h <= 60; h++ {
					for w := 1; w <= 220; w++ {
						if near(w, 1, 40, 60, 110, 150) && near(h, 1, 8, 16, 33) || (w+h*3+ci)%397 == 0 {
							fits(t, scene.Name, s, w, h, th)
						}
					}
				}
			}
		}
	}
}

func near(n int, limits ...int) bool {
	for _, l := range limits {
		if n == l-1 || n == l {
			return true
		}
	}
	return false
}

func fits(t *testing.T, name string, s viewmodel.Screen, w, h int, th theme.Theme) {
	t.Helper()
	frame := view.Frame(s, w, h, th)
	lines := strings.Split(frame, "\n")
	if len(lines) > h || w >= 40 && h >= 8 && len(lines) != h {
		t.Fatalf("%s at %dx%d has %d lines:\n%s", name, w, h, len(lines), frame)
	}
	for i, l := range lines {
		bare := sgr.ReplaceAllString(l, "")
		if got := ansi.StringWidth(bare); got > w {
			t.Fatalf("%s at %dx%d: line %d is %d wide: %q", name, w, h, i, got, l)
		}
		if !utf8.ValidString(l) {
			t.Fatalf("%s at %dx%d: line %d is not UTF-8: %q", name, w, h, i, l)
		}
		for _, r := range bare {
			if r < ' ' || r == 0x7f || r >= 0x80 && r < 0xa0 || th.ASCII && r > '~' {
				t.Fatalf("%s at %dx%d: line %d lets %q through: %q", name, w, h, i, r, l)
			}
		}
	}
}

// What a reader came for is on every screen that is one, and so is the broken member.
func TestFrame_AlwaysShowsWhatMatters(t *testing.T) {
	testenv.Slow(t)
	broken := map[string]string{"down": "eu-west", "partition": "us-east", "reseed": "eu-west", "leaderless": "us-east", "quarantine": "ap-south", "crowd": "eu-west"}
	for _, scene := range scenes.All() {
		for _, size := range sizes {
			for _, c := range []viewmodel.Choices{{}, {Order: viewmodel.ByName}, {Cursor: "us-west"}, {Cursor: "member-050"}} {
				frame := view.Frame(screen(scene, c), size[0], size[1], theme.New(theme.Options{ASCII: true}))
				if !strings.Contains(frame, "can lose") || !strings.Contains(frame, broken[scene.Name]) {
					t.Errorf("%s at %v does not say what can be lost, or that %s is broken:\n%s", scene.Name, size, broken[scene.Name], frame)
				}
			}
		}
	}
}

// No member loses its row to the traffic, and those that have none are counted.
func TestFrame_LeavesOutNoMemberInSilence(t *testing.T) {
	testenv.Slow(t)
	others := regexp.MustCompile(`and (\d+) more, `)
	for _, name := range []string{"seven", "non-voters", "crowd"} {
		s := screen(scenes.Named(name), viewmodel.Choices{})
		for height := 16; height < 60; height++ {
			for _, width := range []int{80, 109, 110, 160} {
				frame := view.Frame(s, width, height, theme.New(theme.Options{ASCII: true}))
				rows := len(regexp.MustCompile(`(?m)^\W+\S+ +(leader|voter|learner|non-voter) `).FindAllString(frame, -1))

				counted := 0
				if match := others.FindStringSubmatch(frame); match != nil {
					counted, _ = strconv.Atoi(match[1]) // It has only digits.
				}
				if roomy := height >= 23 && s.Known <= 9; rows+counted != s.Known || roomy && counted > 0 {
					t.Fatalf("%s at %dx%d has %d rows, and counts %d more:\n%s", name, width, height, rows, counted, frame)
				}
			}
		}
	}
}

func TestTabBar_CutsNoTitle(t *testing.T) {
	var tabs []viewmodel.TabLabel
	whole := regexp.MustCompile(`^(Cluster|Shards|Feeds|Operations|Checks|Data|Requests|prod|from|us|west|Z)$`)
	for i, title := range strings.Fields("Cluster Shards Feeds Operations Checks Data Requests") {
		tabs = append(tabs, viewmodel.TabLabel{Title: title, Problem: viewmodel.Problem{Severity: viewmodel.Severity(i % 2)}})
	}

	s := screen(scenes.Named("calm"), viewmodel.Choices{})
	s.Cluster = "prod"
	for width := 40; width < 130; width++ {
		bar := view.TabBar(s, tabs, 4, width, theme.New(theme.Options{}))
		for _, word := range regexp.MustCompile(`[A-Za-z]+`).FindAllString(bar, -1) {
			if !whole.MatchString(word) {
				t.Errorf("%d columns have %q", width, bar)
			}
		}
		if regexp.MustCompile(`\d \d`).MatchString(bar) {
			t.Errorf("%d columns have a number that reads as part of the next tab: %q", width, bar)
		}
		if width >= 80 && !strings.Contains(bar, "Requests") {
			t.Errorf("%d columns lack a title: %q", width, bar)
		}
	}
}

// Each broken member has a row of its own wherever there is room for all members, also beside the suggested command.
func TestFrame_ShowsEveryBrokenMember(t *testing.T) {
	s := scenes.Status(scenes.Members(5), 20)
	scenes.Lose(&s, "eu-west", "refused", 0)
	scenes.Lose(&s, "eu-north", "refused", 0)
	two := screen(scenes.Scene{Samples: []viewmodel.Sample{{At: s.At, Status: &s}}}, viewmodel.Choices{})
	for height := 23; height < 60; height++ {
		for _, width := range []int{80, 109, 110, 120, 200} {
			frame := view.Frame(two, width, height, theme.New(theme.Options{ASCII: true}))
			if n := strings.Count(frame, " down "); n != 2 || !strings.Contains(frame, "tidalctl members restart eu-west") {
				t.Fatalf("%dx%d has the rows of %d of 2 broken members:\n%s", width, height, n, frame)
			}
		}
	}
}

func BenchmarkFrame(b *testing.B) {
	s := screen(scenes.Large(200, 60), viewmodel.Choices{})
	th := theme.New(theme.Options{Colors: theme.Ansi256})
	var state viewmodel.State
	for _, sample := range scenes.Named("calm").Samples {
		state = state.Add(sample)
	}
	b.Run("with build/members=5/160x47", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			view.Frame(viewmodel.Build(state, viewmodel.Choices{}, viewmodel.Setting{Now: state.Good().At, Interval: time.Second}), 160, 47, th)
		}
	})
	b.Run("members=200/120x40", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			view.Frame(s, 120, 40, th)
		}
	})
}
