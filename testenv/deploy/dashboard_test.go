package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// The dashboard names the members, and keeps a peer without a name under its id.
func TestDashboard_NamesMembers(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed")
	}
	type object = map[string]any
	var input, checks []object
	for _, series := range []string{
		`tidal_member_info{job="j", instance="a", member="us-east", version="0.8.0"}`,
		`tidal_member_role{job="j", instance="a", role="voter"}`,
		`tidal_member_role{job="j", instance="b", role="learner"}`,
		`tidal_peer_info{job="j", instance="a", peer="2", peer_name="us-west"}`,
		`tidal_member_info{job="j", instance="b", member="b", version="0.8.0"}`,
		`tidal_replica_is_leader{job="j", instance="a"}`,
		`tidal_peer_rtt_seconds{job="j", instance="a", peer="2"}`,
		`tidal_peer_rtt_seconds{job="j", instance="b", peer="1"}`,
	} {
		input = append(input, object{"series": series, "values": "1"})
	}
	all := queries(t)
	for panel, want := range map[string][]string{
		"Leader":                     {`{member="us-east"}`},
		"Members and versions":       {`{member="us-east", version="0.8.0", role="voter"}`, `{member="b", version="0.8.0", role="learner"}`},
		"Round trip between members": {`{member="us-east", peer_name="us-west"}`, `{member="b", peer_name="1"}`},
	} {
		var samples []object
		for _, labels := range want {
			samples = append(samples, object{"labels": labels, "value": 1})
		}
		query := "sum by (member, version, role, peer_name) (" + strings.ReplaceAll(all[panel], "$job", "j") + ")"
		checks = append(checks, object{"expr": query, "eval_time": "0m", "exp_samples": samples})
	}
	text, err := yaml.Marshal(object{"tests": []object{{"interval": "1m", "input_series": input, "promql_expr_test": checks}}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "dashboard_test.yaml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
