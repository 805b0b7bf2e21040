package operator

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

const rulesFile = "../../deploy/prometheus/rules.yaml"

// broaderChecks are the checks that can fail while the expressions of their alerts have no result, with the reason. For all
// other checks, the comparison works in both directions.
var broaderChecks = map[string]string{
	"restarts_often":      "the alert needs a history of scrapes",
	"snapshot_fails":      "the alert needs a history of scrapes",
	"disk_fills_in_a_day": "the alert needs a history of scrapes",
	"non_voter_reads":     "the check includes non-voters that are down or behind, which have other alerts",
	"behind":              "the check includes a lag in seconds, which the alerts report as a slow or stuck member",
	"clock_skew":          "the alert misses two clocks that are wrong by the same amount",
}

// relatedChecks lists, by check, the other checks under which doctor and Prometheus may file the same problem. Doctor
// combines the reports of all members, whereas a member's metrics have only its own view. The check's alert may fire if a
// related check fails, and the alert of a related check may stand in for it.
var relatedChecks = map[string][]string{
	"unreachable":   {"non_voter_reads", "slow_link", "slow_member", "stuck_member", "keeps_failing"},
	"keeps_failing": {"restarts_often", "non_voter_reads"},
	"stuck_member":  {"slow_member", "unreachable"},
	"slow_member":   {"stuck_member", "unreachable"},
	"writes_slow":   {"stuck_member", "slow_member"},
	"behind":        {"non_voter_reads"},

	// Only the leader counts shards.
	"shard_short":       {"no_leader", "not_scraped", "unreachable"},
	"shard_unavailable": {"no_leader", "not_scraped"},
}

// An observation is a scrape, and what the alerts have to conclude from it.
type observation struct {
	name  string            // becomes the job label
	pages map[string]string // by member name
	fires map[string]bool   // by check; a check is absent if either result is acceptable
}

// observe returns the observation of a scrape that was taken between two statuses. It adds the scrape without the leader, where an
// alert may miss a problem but must not invent one, and where the missing target has to be reported.
func observe(pages map[string]string, before, after kit.Judged) []observation {
	fires := map[string]bool{}
	for _, s := range doctor.Symptoms() {
		switch {
		case requiresAlert(s, before) && requiresAlert(s, after):
			fires[s.Name] = true
		case forbidsAlert(s, before) && forbidsAlert(s, after):
			fires[s.Name] = false
		}
	}
	// The members do not take these requests for Prometheus scrapes, so the check has nothing to measure.
	delete(fires, "not_scraped")

	// A non-voter reports its own bad links, so they raise no alert while it cannot be scraped.
	isUnscraped := func(r api.Region) bool { return r.Role == api.RoleNonVoter && r.Reachable && pages[r.Name] == "" }
	if fires["unreachable"] && slices.ContainsFunc(after.Regions, isUnscraped) {
		delete(fires, "unreachable")
	}

	// The same goes for its slow disk.
	isUnscrapedAndUnwell := func(r api.Region) bool { return isUnscraped(r) && isUnwell(r) }
	if fires["slow_member"] && slices.ContainsFunc(after.Regions, isUnscrapedAndUnwell) {
		delete(fires, "slow_member")
	}

	whole := observation{"all members", pages, fires}
	if after.Leader == nil || pages[*after.Leader] == "" || !hasFollower(after, pages) {
		return []observation{whole}
	}

	partial := observation{"without the leader", maps.Clone(pages), maps.Clone(fires)}
	delete(partial.pages, *after.Leader)
	maps.DeleteFunc(partial.fires, func(_ string, fires bool) bool { return fires })
	if after.Verdict.Healthy {
		partial.fires["not_scraped"] = true
	}
	return []observation{whole, partial}
}

func fails(s doctor.Symptom, status kit.Judged) bool {
	return s.Check(doctor.Input{Status: status.Status}).Bad()
}

// requiresAlert reports whether the status calls for a result of the symptom's alert expression.
func requiresAlert(s doctor.Symptom, status kit.Judged) bool {
	if s.Name == "writes_slow" && !slices.ContainsFunc(status.Regions, leadsWithASlowStage) {
		return false // The check adds up the stages, whereas the alert looks at the leader's slowest one.
	}
	return fails(s, status) && broaderChecks[s.Name] == ""
}

func leadsWithASlowStage(r api.Region) bool {
	limitMS := float64(doctor.Named("writes_slow").Limit)
	isSlow := func(stage string) bool { return r.Progress.Of(stage).UsualMS > limitMS }
	return r.IsLeader && r.Progress != nil && slices.ContainsFunc(api.Stages(), isSlow)
}

// forbidsAlert reports whether a result of the symptom's alert expression would contradict the status.
func forbidsAlert(s doctor.Symptom, status kit.Judged) bool {
	f := s.Check(doctor.Input{Status: status.Status})
	if f.OK == nil || f.Bad() {
		return false
	}
	if (s.Name == "requests_fail" || s.Name == "non_voter_reads") && slices.ContainsFunc(status.Regions, failedLastMinute) {
		return false // The request alerts become pending a minute before their checks fail.
	}
	if s.Name == "unreachable" && (len(status.BadLinks) > 0 || slices.ContainsFunc(status.Regions, lacksConnection)) {
		return false // The alert is about all connections, including those of non-voters, which the check leaves out.
	}
	if (s.Name == "slow_member" || s.Name == "stuck_member") && slices.ContainsFunc(status.Regions, isUnwell) {
		return false // The check leaves out a member whose delay has another explanation, such as a quarantine.
	}
	return !slices.ContainsFunc(relatedChecks[s.Name], func(name string) bool { return fails(doctor.Named(name), status) })
}

func lacksConnection(r api.Region) bool {
	return slices.ContainsFunc(r.Links, func(l api.Link) bool { return !l.Up })
}

func isUnwell(r api.Region) bool {
	return r.Progress != nil && r.Progress.Condition != api.ConditionWell
}

// failedLastMinute reports whether requests to the member failed in the minute before the current one.
func failedLastMinute(r api.Region) bool {
	return r.Upkeep != nil && len(r.Upkeep.Minutes) > 1 && r.Upkeep.Minutes[1].Failed > 0
}

// hasFollower reports whether pages includes a member that follows the leader. Without one, Prometheus cannot tell an
// unscraped leader from a missing one.
func hasFollower(s kit.Judged, pages map[string]string) bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		hearsLeader := !r.Partitioned && !forecast.Links(s.BadLinks).Apart(r.Name, *s.Leader)
		return pages[r.Name] != "" && r.Reachable && !r.IsLeader && hearsLeader && !r.IsUnready()
	})
}

// compareAlerts evaluates the shipped rules with promtool, and returns how the alerts disagree with their checks, or an empty
// string if they do not. It ignores the rules' "for" clauses, since the checks have none.
func (c *cluster) compareAlerts(observed []observation) (disagreement string) {
	if _, err := exec.LookPath("promtool"); err != nil {
		c.note("promtool is not installed, so the alerts are not compared with their checks")
		return ""
	}

	type object = map[string]any
	expressions := c.alertExpressions()
	used := strings.Join(slices.Concat(slices.Collect(maps.Values(expressions))...), " ")
	var input []object
	for _, o := range observed {
		for series, value := range o.series(used) {
			input = append(input, object{"series": series, "values": value})
		}
	}

	// Each query returns the disagreements, so promtool expects no samples and prints those that it gets.
	var queries []object
	for _, s := range doctor.Symptoms() {
		if len(s.Alerts) == 0 {
			continue
		}
		own := expressions[s.AlertName()]
		covering := slices.Clone(own)
		for _, name := range relatedChecks[s.Name] {
			covering = append(covering, expressions[doctor.Named(name).AlertName()]...)
		}
		query := fmt.Sprintf(`(expected{check=%[1]q, alert="silent"} and on (job) ((%[2]s)))
			or (expected{check=%[1]q, alert="firing"} unless on (job) ((%[3]s)))`,
			s.Name, strings.Join(own, ") or ("), strings.Join(covering, ") or ("))
		queries = append(queries, object{"expr": query})
	}

	text, err := json.Marshal(object{"tests": []object{{"interval": "1m", "input_series": input, "promql_expr_test": queries}}})
	if err != nil {
		c.t.Fatal(err)
	}
	output, err := exec.CommandContext(c.t.Context(), "promtool", "test", "rules", c.write("alerts_test.yaml", string(text))).CombinedOutput()
	if err != nil {
		return fmt.Sprintf("alerts disagree with their checks: %v\n%s", err, output)
	}
	return ""
}

// alertExpressions returns the expressions of the shipped rules by alert name.
func (c *cluster) alertExpressions() map[string][]string {
	text, err := os.ReadFile(rulesFile)
	if err != nil {
		c.t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		c.t.Fatal(err)
	}

	// The clock of promtool starts in 1970, but the timestamps in the metrics do not.
	now := strconv.FormatInt(time.Now().Unix(), 10)
	all := map[string][]string{}
	for _, r := range file.Groups[0].Rules {
		all[r.Alert] = append(all[r.Alert], strings.ReplaceAll(r.Expr, "time()", now))
	}
	return all
}

// series returns the value of each series whose metric occurs in expressions, with the labels that Prometheus would add. It
// includes one series named "expected" for each check.
func (o observation) series(expressions string) map[string]string {
	all := map[string]string{}
	for check, fires := range o.fires {
		alert := "silent"
		if fires {
			alert = "firing"
		}
		all[fmt.Sprintf("expected{job=%q, check=%q, alert=%q}", o.name, check, alert)] = "1"
	}
	for member, page := range o.pages {
		for line := range strings.Lines(page) {
			series, value, found := cutValue(line)
			name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
			if found && strings.Contains(expressions, name) {
				all[fmt.Sprintf("%s{job=%q, instance=%q, %s}", name, o.name, member, labels)] = value
			}
		}
	}
	return all
}

// cutValue splits a line of the Prometheus text format. It returns false for a comment.
func cutValue(line string) (series, value string, found bool) {
	i := strings.LastIndexByte(line, ' ')
	if i < 0 || strings.HasPrefix(line, "#") {
		return "", "", false
	}
	return line[:i], strings.TrimSpace(line[i:]), true
}
