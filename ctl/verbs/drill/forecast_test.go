//go:build unix

package drill

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

func forecaster() *drillOptions {
	streams, _, _ := iostreams.Test()
	env := map[string]string{contexts.EnvEndpoints: "http://member.invalid"}
	base := &ctl.Factory{IO: streams, Env: func(name string) string { return env[name] }}

	o := &drillOptions{f: kit.NewFactory(base, nil), Restart: "ssh {name} restart"}
	o.f.Tree = func(base *ctl.Factory) []*cobra.Command {
		f := kit.NewFactory(base, nil)
		return []*cobra.Command{NewPartitionCmd(f), NewHealCmd(f), NewFaultsCmd(f)}
	}
	return o
}

func TestForecast_WarnsOfTheWorstMoment(t *testing.T) {
	const (
		cutOne   = "- run: tidalctl partition --isolate {follower} --for 10s\n"
		cutOther = "- run: tidalctl partition --isolate={follower2} --for 10s\n"
		kill     = "- run: tidalctl faults kill {leader}\n"
		lost     = "the majority would be lost"
	)
	for _, tc := range []struct {
		voters      int
		steps, want string // want is empty if there is no warning
	}{
		{3, cutOne, ""},
		{3, cutOne + cutOther, lost},
		{3, cutOne + "- hold: 9s\n" + cutOther, lost},
		{3, cutOne + "- hold: 10s\n" + cutOther, ""},
		{3, cutOne + "- run: sleep 10\n" + cutOther, ""},
		{3, cutOne + "- until: healthy\n" + cutOther, ""},
		{3, cutOne + "- run: tidalctl heal --all\n" + cutOther, ""},
		{3, "- run: tidalctl partition --split {leader}/{follower}/{follower2} --for 1s", lost},
		{3, "- run: tidalctl partition --split {leader}/{follower}/{follower2} --for 1s --delay 5s", "would need a slow member"},
		{3, kill + "- run: tidalctl faults pause {leader-now}", lost},
		{3, kill + "- run: tidalctl heal --all\n" + cutOne, lost},
		{3, kill + "- run: tidalctl faults start --all\n" + cutOne, ""},
		{3, "- run: tidalctl faults restart --all", ""},
		{3, kill + "- run: tidalctl faults hang-disk {follower} --for 1m", lost},
		{3, kill + "- run: tidalctl faults slow-disk {follower} --for 1m", "would need a slow member"},
		{3, "- run: tidalctl faults list && tidalctl -o json faults kill '{leader}'; tidalctl faults empty {follower}", lost},
		{3, "- run: ssh {leader} poweroff", "the majority may be lost"},
		{3, "- run: tidalctl faults kill $VICTIMS", "there is no undo"},
		{3, "- run: tidalctl faults kill {leader} || tidalctl faults start {leader}\n" + cutOne, "the majority may be lost"},
		{3, "- run: tidalctl faults kill {leader} > out 2>&1 || true", ""},
		{3, "- run: tidalctl faults kill us-esat", `"us-esat", which is not a member`},
		{5, kill + cutOne, ""},
		{5, cutOne + cutOther, "1 of 1 shards would be lost"},
	} {
		file, err := runbooks.ParseFile([]byte("steps:\n"+tc.steps), nil)
		if err != nil {
			t.Fatal(err)
		}
		s := localStatus(runbooks.Local{Members: tc.voters})
		s.Shards = []api.Shard{{Copies: []api.ShardCopy{{Member: "us-west", State: api.CopyReady}, {Member: "ap-south", State: api.CopyReady}}}}

		checks := forecaster().harmOf(file.Runbook(), s)
		got := strings.Join(runs.Warnings(checks...), "\n")
		if !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") || !kit.AllPass(checks) {
			t.Errorf("%s\nhas the warnings %q, want %q", tc.steps, got, tc.want)
		}
	}
}

func TestForecast_SaysWhatProbesAdd(t *testing.T) {
	const (
		rounds = "every other member then gets the same fault in turn, with a hold of 11s"
		longer = "is extended to about 11s"
	)
	s := localStatus(runbooks.Local{Members: 5, NonVoters: 1})
	for _, d := range runbooks.Drills() {
		if got := runs.Warnings(forecaster().harmOf(d, s)...); d.Fault > 0 && len(got) > 0 {
			t.Errorf("%s has warnings without probes: %q", d.Name, got)
		}

		d.Probes = []runbooks.Probe{{Command: "true", MayFailFor: 5 * time.Second}}
		got := strings.Join(runs.Warnings(forecaster().harmOf(d, s)...), "\n")
		if strings.Contains(got, rounds) != (d.Fault > 0) || strings.Contains(got, longer) != (d.Fault > 0) || strings.Contains(got, "would be lost") {
			t.Errorf("%s has the warnings %q", d.Name, got)
		}
	}
}

func TestPartition_HarmIsAWarning(t *testing.T) {
	s := localStatus(runbooks.Local{})
	for _, tc := range []struct {
		cut  cut
		code string
		kept float64 // of 2 that are needed
		want bool
	}{
		{cut{}, api.CheckQuorum, 2, false},
		{cut{}, api.CheckQuorum, 1, true},
		{cut{}, api.CheckShards, 1, true},
		{cut{Isolate: []string{"us-west"}, Delay: time.Second}, api.CheckQuorum, 3, false},
		{cut{Split: "us-east/us-west/ap-south", Delay: time.Second}, api.CheckQuorum, 3, true},
	} {
		got := tc.cut.withWarnings([]api.Check{{Code: tc.code, OK: true, Measured: &tc.kept, Threshold: new(2.0)}}, &s)[0]
		if !got.OK || got.Warning != tc.want {
			t.Errorf("%+v: the check is %+v", tc, got)
		}
	}
}

// No script makes the forecast panic, and a command that it cannot read stays visible after any other.
func FuzzEffectsOf(f *testing.F) {
	for _, seed := range []string{"", "tidalctl", "tidalctl faults", "tidalctl partition --split /", "sleep x", "tidalctl faults kill , \\"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, script string) {
		effects := effectsOf(forecaster().f, script+"\n\n./other.sh", []string{"a", "b"})
		if !effects[len(effects)-1].Unknown {
			t.Errorf("the effects are %+v", effects)
		}
	})
}
