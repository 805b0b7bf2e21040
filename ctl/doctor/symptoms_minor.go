package doctor

import "github.com/tidaldb/tidal/daemon/api"

// minorSymptoms are unfinished operations and warnings.
var minorSymptoms = []Symptom{
	{
		Name: "unsettled", Severity: Ticket,
		measure: settling, from: wholeCluster,
		Title:   "A membership change is stuck",
		Means:   "A change to the voter set is waiting for a member that is not responding.",
		holds:   "no reconfiguration is stuck",
		asks:    "a reconfiguration is stuck",
		fails:   "A membership change is waiting for {members}",
		Command: "tidalctl events",
	},
	{
		Name: "versions_differ", Severity: Ticket, Limit: 1,
		measure: versions,
		Title:   "Members run different versions",
		Means:   "Members run different versions. This is expected during a rolling upgrade, but not after it.",
		holds:   "members run one version",
		fails:   "Members run {value} versions",
		Action:  "Finish the upgrade or roll it back",
		Lead:    "To see the versions:",
		Command: "tidalctl version",
	},
	{
		Name: "faults", Severity: Ticket,
		Reason:  api.ReasonFault,
		Title:   "A drill is disrupting a member's connections",
		Means:   "A drill or an operator has injected a fault that makes members drop or delay messages. Each fault expires automatically.",
		holds:   "no injected fault is active",
		asks:    "an injected fault is active",
		fails:   "An injected fault is active on {members}",
		Command: "tidalctl heal --all",
		Steps:   []string{"tidalctl faults list", "tidalctl heal --all"},
	},
	{
		Name: "request_errors", Severity: Warning, Unit: Percent, Limit: 1, // Any client can cause it.
		measure: requestErrors,
		Title:   "Clients are getting errors",
		Means:   "Measures the error rate over the last minute, provided that there were at least ten requests. Only errors that have recurred in the last ten seconds are counted. Client errors count too, except not_found and precondition_failed.",
		holds:   "clients get few errors",
		fails:   "{value} of requests return an error",
		Command: "tidalctl requests",
	},
	{
		Name: "restart_pending", Severity: Warning,
		measure: pendingSettings, from: setupOfMembers,
		Title:   "A changed setting needs a restart",
		Means:   "A member's topology file has changed since the member started. The change will take effect at the next restart, even an unplanned one.",
		holds:   "the settings are in effect",
		fails:   "Restarting {members} will change a setting",
		Command: "tidalctl config show --differences",
		Steps:   []string{"tidalctl config show --differences", "revert the change, or apply it: tidalctl rolling restart --exec COMMAND"},
	},
	{
		Name: "unnamed_keys", Severity: Warning,
		measure: unnamedKeys,
		Title:   "An API key has no name",
		Means:   "A line in the key file that contains a single word is a key with all roles, even if it was meant as a heading. Events cannot show which of these keys was used.",
		holds:   "every API key has a name",
		fails:   "{members} {has|have} API keys without a name",
		Command: "tidalctl explain unnamed_keys",
		Steps: []string{
			"in every member's auth.key_file, rewrite the line as NAME ROLES KEY or comment it out with #",
			"with bundles, edit api.keys in the cluster directory instead, run tidalctl bundle write, and install the bundles",
			"tidalctl doctor",
		},
	},
	{
		Name: "cluster_id", Severity: Warning,
		measure: withoutClusterID,
		Title:   "The cluster_id setting is missing",
		Means:   "If the declared voters lose their disks while no other member can reach them, they will bootstrap a second, empty cluster.",
		holds:   "no member can re-bootstrap",
		asks:    "a member can re-bootstrap",
		fails:   "{members} could start a second cluster after losing a disk",
		Command: "tidalctl explain cluster_id",
		Steps: []string{
			"set cluster_id in the topology file, or TIDAL_CLUSTER_ID, to the id that tidalctl doctor shows",
			"or set membership.bootstrap to manual, as tidalctl init does",
			"with bundles, make that change in the cluster directory, run tidalctl bundle write, and install the bundles",
			"restart the declared voters, one at a time",
		},
	},
}
