package verbs_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv"
)

// joiningAs is joining for a member that ends in role. It is ready only in its last step.
func joiningAs(role string) []api.LocalStatus {
	steps := joining()
	for i := range steps {
		steps[i].Capabilities, steps[i].Ready = ident.Supported.Names(), i == len(steps)-1
		if role == api.RoleNonVoter && steps[i].Phase == api.PhaseServing {
			steps[i].Groups[0].Role = role
		}
	}
	return steps
}

func TestJoin_NonVoterWaitsUntilItServes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := &changing{steps: joiningAs(api.RoleNonVoter)}
	url, seed := c.start(t), dead(t)
	exit, out, errs := run(t, []string{url}, "join", "--seed", seed, "--non-voter", "--hold-shards", "--yes")
	if exit != 0 || !strings.Contains(out, "eu-west serves as a non-voter") || !c.invited.NonVoter || !c.invited.HoldShards {
		t.Errorf("exit %d after %+v: %s%s", exit, c.invited, out, errs)
	}
	if !strings.Contains(errs, "3/3 catch up: 3,000 entries behind") || strings.Contains(errs, "promote") {
		t.Errorf("the progress is\n%s", errs)
	}
	if exit, out, _ := run(t, []string{url}, "join", "--non-voter"); exit != 0 || !strings.Contains(out, "already a non-voter") {
		t.Errorf("join again: exit %d, %s", exit, out)
	}
}

func TestJoin_NonVoterNeverVotesUnnoticed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	current, old := ident.Supported.Names(), []string{"base", "search"}
	seed := func(capabilities []string) string {
		return (&changing{steps: []api.LocalStatus{{Name: "us-east", Capabilities: capabilities}}}).start(t)
	}
	fresh := joiningAs(api.RoleNonVoter)
	for name, c := range map[string]struct {
		steps   []api.LocalStatus
		args    string
		exit    int
		want    string
		invited bool
	}{
		"an old seed":             {fresh, "--non-voter --seed " + seed(old), 6, "us-east runs a release of tidald older than", false},
		"a dry run":               {fresh, "--non-voter --dry-run --seed " + seed(current), 0, "admit it as a non-voter", false},
		"a voter":                 {joiningAs(api.RoleVoter)[5:], "--non-voter", 6, "tidalctl members demote eu-west", false},
		"it replaces a voter":     {joiningAs(api.RoleVoter), "--non-voter --seed " + seed(current), 1, "has joined, but as a voter", true},
		"a seed without a scheme": {fresh, "--seed " + strings.TrimPrefix(seed(current), "http://"), 0, "serves as a non-voter", true},
		"a seed without a port":   {fresh, "--seed db1", 64, "tidalctl join --seed https://db1:PORT", false},
		"a list of seeds":         {fresh, "--seed http://db1:9500,db2:9500", 64, "once per member; expected a URL like https://HOST:PORT", false},
		"a seed with a typo":      {fresh, "--seed http:/db1:9500", 64, "tidalctl join --seed https://HOST:PORT", false},
		"shards of a voter":       {fresh, "--hold-shards --seed " + seed(current), 64, "--hold-shards needs --non-voter", false},
	} {
		member := &changing{steps: c.steps}
		exit, out, errs := run(t, []string{member.start(t)}, strings.Fields("join --yes "+c.args)...)
		if exit != c.exit || !strings.Contains(out+errs, c.want) || (len(member.seeds) > 0) != c.invited {
			t.Errorf("%s: exit %d with the seeds %v, want %d and %q: %s%s", name, exit, member.seeds, c.exit, c.want, out, errs)
		}
	}
}

func TestJoin_HoldShardsTakesEffectOrIsRefused(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	// member was started with or without the flag, and is admitted with or without shards.
	member := func(started, admitted bool) []api.LocalStatus {
		steps := joiningAs(api.RoleNonVoter)
		for i := range steps {
			if s := &steps[i]; s.ID == "" {
				s.JoinsAs, s.JoinsWithShards = api.RoleNonVoter, started
			} else {
				s.Roster = &api.Roster{Members: []api.Member{{ID: s.ID, Name: s.Name, Role: api.RoleNonVoter, HoldShards: admitted}}}
			}
		}
		return steps
	}
	for name, c := range map[string]struct {
		steps   []api.LocalStatus
		flag    string
		exit    int
		want    string
		invited bool
	}{
		"it is added":            {member(false, true), "--hold-shards", 0, "serves as a non-voter with shards", true},
		"that of the start":      {member(true, true), "", 0, "serves as a non-voter with shards", true},
		"its dry run":            {member(true, true), "--dry-run", 0, "as a non-voter that holds shard replicas", false},
		"it cannot be taken off": {member(true, true), "--hold-shards=false", 6, "was started with --hold-shards", false},
		"admitted without":       {member(false, false)[2:], "--hold-shards", 6, "tidalctl members demote eu-west --hold-shards", false},
		"admitted with":          {member(true, true)[2:], "--hold-shards=false", 6, "was already admitted as a non-voter with shards", false},
		"it replaces another":    {member(false, false), "--hold-shards", 1, "has joined, but as a non-voter without shards", true},
	} {
		m := &changing{steps: c.steps}
		exit, out, errs := run(t, []string{m.start(t)}, strings.Fields("join --yes --non-voter --seed "+dead(t)+" "+c.flag)...)
		if exit != c.exit || !strings.Contains(out+errs, c.want) || (len(m.seeds) > 0) != c.invited {
			t.Errorf("%s: exit %d with the seeds %v, want %d and %q: %s%s", name, exit, m.seeds, c.exit, c.want, out, errs)
		}
	}
}
