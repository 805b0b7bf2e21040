package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// An operator adds a non-voter with tidalctl, promotes it, demotes it and loses it.
func TestCluster_OperateNonVoters(t *testing.T) {
	testenv.Long(t)
	c := Start(t, Binary(t), Options{})
	run := func(line string) (string, error) {
		cmd := exec.CommandContext(t.Context(), Ctl(t), strings.Fields(line)...)
		cmd.Env = append(os.Environ(), "TIDALCTL_ENDPOINTS="+c.Member("us-east").HTTP)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	// A change is refused while the one before it settles, or an election is under way.
	expect := func(line, want string) {
		t.Helper()
		c.Until(line, func() error {
			if out, err := run(line); !strings.Contains(out, want) {
				return fmt.Errorf("no %q (%v) in\n%s", want, err, out)
			}
			return nil
		})
	}

	edge := c.Extra(Binary(t), "edge")
	edge.Start("--await-join")
	expect("join --non-voter --yes --endpoint "+edge.HTTP+" --seed "+c.Member("us-east").HTTP, "a non-voter, as member 4")
	expect("status", "non-voters  1 of 1 serve current reads")
	expect("__complete members promote e", "edge\tnon-voter, up\n:")
	expect("members demote us-west --dry-run", "with 2 voters, any failure stops writes")
	expect("members promote edge --dry-run", "of 4 voters, 1 can fail")

	expect("members promote edge --yes -o json", `"role": "voter"`)
	expect("join --non-voter --endpoint "+edge.HTTP, "edge has already joined as a voter")
	expect("members demote edge --hold-shards --yes -o json", `"role": "non_voter"`)
	expect("members list", "holds shards")
	expect("members demote edge --dry-run", "edge would be a non-voter without shards")
	expect("wait --for=member=edge:non-voter --for=member=edge:ready --for=healthy", "3 of 3 voters up, can lose 1")

	edge.Kill()
	expect("doctor", "edge: no response; this affects reads there")
	expect("status", "3 of 3 voters up, can lose 1")
}
