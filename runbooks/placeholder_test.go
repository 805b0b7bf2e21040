package runbooks

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestPlaceholders_Table(t *testing.T) {
	s := sample()
	s.Regions = append(s.Regions, api.Region{Name: "r", Role: api.RoleNonVoter, HTTPAddr: "[::1]:9500"})
	const foreign = `${HOME} %{http_code} {{end}} {a,b} {"a":1} {} { x }`
	for text, want := range map[string]string{
		"{leader} {follower} {follower2} {non-voter} {minority}": "a b c r b",
		"{leader.host} {follower.url} {non-voter1.url}":          "a.example http://b.example:9500 http://[::1]:9500",
		`{"to":"{leader}"}`: `{"to":"a"}`,
		"{duration}":        "1m25s",
		`\{leader}`:         "{leader}",
		foreign:             foreign,
		"{follower3}":       "it needs 3 followers, and the cluster has 2",
	} {
		steps, err := File{Steps: []Step{{Command: text}, {Hold: 10 * time.Second}}}.plan(s, Args{})
		if err == nil && steps[0].Command != want || err != nil && !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %+v, %v; want %s", text, steps, err, want)
		}
	}
}

// What a cluster calls its members and their hosts never becomes a command or a flag.
func TestPlaceholders_RefuseWhatAShellWouldInterpret(t *testing.T) {
	for _, name := range []string{"a;id", "$(id)", "`id`", "a b", "a'b", "a\nb", "-oProxyCommand", "*", "~"} {
		s := sample()
		s.Regions[0].Name, s.Regions[1].HTTPAddr = name, name+":9500"
		for _, command := range []string{"ssh {leader}", `sh -c "ping '{follower.host}'"`} {
			if steps, err := (File{Steps: []Step{{Command: command}}}).plan(s, Args{}); !strings.Contains(fmt.Sprint(err), "plain text") {
				t.Errorf("%q: %+v, %v", name, steps, err)
			}
		}
		if _, err := rollingRestart(s, Args{Restart: func(api.Region) string { return "true" }}); err == nil {
			t.Errorf("a rolling restart accepts %q", name)
		}
	}
}

func TestPlan_RefusesAConditionThatAlwaysHolds(t *testing.T) {
	_, err := File{Steps: []Step{{Until: []string{"leader!=aa"}}}}.plan(sample(), Args{})
	if !strings.Contains(fmt.Sprint(err), `no member "aa"`) {
		t.Errorf("the error is %v", err)
	}
}

// A fault of a built-in drill lasts as long as --hold.
func TestHold_ExtendsTheFault(t *testing.T) {
	steps, err := drill("leader-loss").Plan(sample(), Args{Hold: 30 * time.Second})
	if err != nil || len(steps) != 2 || !strings.Contains(steps[0].Command, "--for 50s ") || steps[1].Hold != 30*time.Second {
		t.Errorf("%+v, %v", steps, err)
	}
}

func TestPlan_AURLHasTheSchemeOfTheCluster(t *testing.T) {
	for tls, want := range map[bool]string{false: "curl http://a.example:9500", true: "curl https://a.example:9500"} {
		steps, err := parsed(t, "steps:\n- run: curl {leader.url}").Plan(sample(), Args{TLS: tls})
		if err != nil || steps[0].Command != want {
			t.Errorf("the steps are %+v, want %q: %v", steps, want, err)
		}
	}
}
