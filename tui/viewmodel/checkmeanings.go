package viewmodel

// checkMeanings explains the checks of doctor: calm is the summary of a check that passes, and text says why the
// check matters.
var checkMeanings = map[string]struct{ calm, text string }{
	"no_leader":           {"the cluster has a leader", "Only a leader accepts writes. An election needs a majority of the voters, and normally takes about a second."},
	"none_to_spare":       {"a member can fail", "Counts the members that can fail before writes stop or a shard has no copy. At 0, postpone restarts and upgrades."},
	"unresolved":          {"no states are in dispute", "Members have different states at the same log index, and no majority decides between them. An operator must choose the member to trust."},
	"disk_full":           {"all disks accept writes", "A member whose free space is below its reserve accepts only deletions. It continues automatically when there is room again."},
	"shard_unavailable":   {"every shard has a copy", "No copy of a shard responds, so feeds and searches lack its items. Start a member that has a copy."},
	"unreachable":         {"all members respond", "A member does not respond or is cut off from the leader. It catches up automatically when it returns."},
	"quarantined":         {"no data is quarantined", "A member found its data damaged or different, and does not serve it. Most quarantines end with an automatic reseed."},
	"shard_short":         {"shards have all their copies", "A shard has fewer ready copies than it should have. The cluster makes new copies when a member stays away."},
	"shard_differs":       {"copies of shards are equal", "Two copies of a shard differed at the last comparison, so a read may depend on the member that serves it."},
	"clock_skew":          {"the clocks agree", "Measures how far a member's clock is from most other clocks. A leader with a wrong clock transfers its leadership."},
	"leaders_disagree":    {"members name one leader", "Members name different leaders. That is normal during an election; if it lasts, the network is split."},
	"not_ready":           {"all members are ready", "A member responds but fails its readiness check, so load balancers send it no requests."},
	"behind":              {"members keep up", "Counts the log entries that the slowest member has not applied. Its local reads are that much out of date."},
	"reseed_stopped":      {"no reseed is stuck", "A member needs the data of another member, and the reseed failed or was refused."},
	"disk_low":            {"free on the fullest disk", "Measures the free share of the fullest disk. Add space before the member reaches its reserve and refuses writes."},
	"backup_age":          {"the newest backup is recent", "Measures the age of this cluster's newest backup in the store of the context. Without a follower, a restore loses all later writes."},
	"recovery_point":      {"the copied log is current", "Names the latest moment that can be restored. If a follower has copied the log, it measures how far that copy is behind."},
	"backup_store":        {"the store is in order", "Counts damaged descriptions in the store, and a newest backup of another cluster, which a restore would choose."},
	"unsettled":           {"no reconfiguration waits", "A change of the voters is waiting for a member that does not respond."},
	"versions_differ":     {"members run one version", "Members run different versions. That is expected during a rolling upgrade, and should end with it."},
	"faults":              {"no fault is in force", "A drill or an operator makes members drop or delay messages. Each fault ends automatically when its time is over."},
	"requests_fail":       {"requests succeed", "Counts the minutes, of the last five, in which many requests failed. Clients see these errors."},
	"not_measured":        {"Prometheus scrapes the members", "Measures the time since Prometheus last scraped a member. Without scrapes, no other alert can fire."},
	"disk_fills_in_a_day": {"no disk fills soon", "Estimates when the first disk reaches its reserve, if it continues to fill at its recent rate."},
	"reload_failed":       {"all key files are in use", "A member could not use a changed file of keys or certificates. It continues with the earlier content."},
	"certificate_expires": {"no certificate expires soon", "Measures the time until the first certificate of a member expires. Connections that need it fail from then on."},
	"hub_not_copied":      {"the hub reads its source", "Measures how long the leader of an event hub is overdue with reading MySQL. Its view of the fleet is that much out of date."},
	"unnamed_keys":        {"no API key lacks a name", "An API key without a name permits everything, and events cannot say who used it."},
}
