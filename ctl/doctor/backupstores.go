package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// The values of BackupStore.State.
const (
	StoreOK       = "ok"
	StoreWaiting  = "waiting"   // an agent is about to take the lease, or is saving the first backup
	StorePaused   = "paused"    // a restored cluster has inherited the policy
	StoreNoAgent  = "no_agent"  // no agent is running
	StoreHostGone = "host_gone" // the store is a directory, and no running agent sees it
	StoreFailing  = "failing"   // the agents report errors
	StoreOverdue  = "overdue"   // the log or a full backup is late, and no error says why
	StoreUnknown  = "unknown"   // agents need a leader, and there is none
)

// BackupStore is the condition of a store that has a policy or a backup follower, according to the members' records.
type BackupStore struct {
	Store string `json:"store"`
	State string `json:"state"`
	// HasPolicy is false for a store that only the user's own "backup follow" writes to.
	HasPolicy bool `json:"has_policy"`
	// RecoveryPoint is the latest restorable time that has been reported.
	RecoveryPoint time.Time `json:"recovery_point,omitzero"`
	// ServedBy is the agent that holds the store's lease.
	ServedBy string `json:"served_by,omitempty"`
	// Detail explains a state other than StoreOK. It can contain any text that an agent has sent.
	Detail string `json:"detail,omitempty"`

	cure cure
}

// cure is a command, together with the phrase that introduces it.
type cure struct{ lead, command string }

// Bad reports whether the store needs an operator's attention.
func (b BackupStore) Bad() bool {
	return b.State != StoreOK && b.State != StoreWaiting && b.State != StoreUnknown
}

// Age returns how old the recovery point is at time now, as in "4s ago", or "none".
func (b BackupStore) Age(now time.Time) string {
	if b.RecoveryPoint.IsZero() {
		return "none"
	}
	return ageOf(b.RecoveryPoint, now) + " ago"
}

// Server returns who serves the store, or "-" if nothing does.
func (b BackupStore) Server() string {
	if !b.HasPolicy && !b.Bad() {
		return "backup follow"
	}
	return cmp.Or(b.ServedBy, "-")
}

// Condition returns State in words.
func (b BackupStore) Condition() string { return strings.ReplaceAll(b.State, "_", " ") }

// BackupStores returns the stores that have a policy, and then those of the user's own backup followers.
func BackupStores(s api.Status) []BackupStore {
	all := policyStores(s)

	record, _ := s.BackupRecord()
	for _, followed := range record.Stores() {
		hasPolicy := slices.ContainsFunc(all, func(b BackupStore) bool { return b.Store == followed.Store })
		if hasPolicy || !followed.Following {
			continue
		}

		b := BackupStore{Store: followed.Store, State: StoreOK, RecoveryPoint: followed.LogUntil}
		switch {
		case !hasLeader(s):
			b.State = StoreUnknown
			b.Detail = noLeader
		case s.At.After(followed.Due()):
			b.State = StoreOverdue
			b.Detail = "backup follow has stopped or cannot copy the log"
		case followed.LogUntil.IsZero():
			b.State = StoreWaiting
			b.Detail = savingFirst
		}
		all = append(all, b)
	}
	return all
}

const (
	savingFirst = "the first backup is being saved"
	noLeader    = "no leader responds"
	noAgent     = "no backup agent has reported; it may be stopped, or lack a backup key"
)

func policyStores(s api.Status) (all []BackupStore) {
	for _, store := range s.BackupStores() {
		agents := agentsOf(s, store)
		b := diagnose(s, store, agents)
		b.Store = store.Policy.Store
		b.HasPolicy = true
		b.RecoveryPoint = store.RecoveryPoint()
		b.ServedBy = agents.holder
		all = append(all, b)
	}
	return all
}

// storeAgents is what the leader reports about the agents, with respect to one store.
type storeAgents struct {
	known    bool // the leader has responded
	running  []string
	holder   string
	standby  string   // an agent that sees the store's backups and could serve it
	owner    string   // another cluster that the store belongs to, if an agent has found one
	isAhead  bool     // an agent has found writes in the store that the cluster has lost
	failures []string // one for each distinct error, with the agents that report it
}

// hasLeader reports whether a leader has responded. Without one, no log reaches a store, and nothing is known of the agents.
func hasLeader(s api.Status) bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.IsLeader && r.Upkeep != nil })
}

func agentsOf(s api.Status, store api.BackupStore) storeAgents {
	if !hasLeader(s) {
		return storeAgents{holder: store.ServedBy(s.At)}
	}

	a := storeAgents{known: true}
	var texts []string
	failed := map[string][]string{} // the agents, by error
	for _, agent := range s.BackupAgents() {
		a.running = append(a.running, agent.Agent)
		i := slices.IndexFunc(agent.Stores, func(o api.StoreOffer) bool { return o.Store == store.Policy.Store })
		if i < 0 {
			continue
		}

		offer := agent.Stores[i]
		if offer.Serving {
			a.holder = agent.Agent
		}
		a.owner = cmp.Or(a.owner, offer.Owner)
		a.isAhead = a.isAhead || offer.Ahead
		if offer.Failure == "" {
			if !offer.Empty {
				a.standby = agent.Agent
			}
			continue
		}

		// The error of a directory's own host matters most, because the others merely do not see the directory.
		switch {
		case failed[offer.Failure] != nil:
		case agent.Agent == store.Policy.Host:
			texts = slices.Insert(texts, 0, offer.Failure)
		default:
			texts = append(texts, offer.Failure)
		}

		// On Kubernetes, all agents have the same name.
		if !slices.Contains(failed[offer.Failure], agent.Agent) {
			failed[offer.Failure] = append(failed[offer.Failure], agent.Agent)
		}
	}

	for _, text := range texts {
		a.failures = append(a.failures, strings.Join(failed[text], ", ")+": "+text)
	}
	return a
}

// diagnose returns a store's state, detail and cure. It looks for causes before their effects.
func diagnose(s api.Status, store api.BackupStore, agents storeAgents) BackupStore {
	p := store.Policy
	failures := strings.Join(agents.failures, "; ")
	late := lateness(store, s.At)

	// A lease takes up to a minute to move, so a store without a holder is not a problem yet.
	isUnserved := agents.holder == "" && (store.IsSilent(s.At) || store.Progress.Failure != "" || late != "")
	isTakenOver := agents.holder == "" && agents.owner != "" && !store.RecoveryPoint().IsZero()
	hostIsAbsent := p.IsDirectory() && p.Host != "" && !slices.Contains(agents.running, p.Host)

	record, _ := s.BackupRecord()
	isJustRestored := s.At.Sub(record.RestoredAt) < api.BackupLogLimit
	isAboutToResume := isJustRestored && slices.Contains(s.ReplacedClusters(), p.ClusterID)

	switch {
	case store.Paused && isAboutToResume:
		detail := joinDetails("the cluster was just restored, and an agent is about to resume its backups", failures)
		return BackupStore{State: StorePaused, Detail: detail, cure: cure{"To see whether it has:", "tidalctl status"}}
	case store.Paused:
		detail := "the policy was restored from a backup; in a copy such as staging, end it with backup disable; " +
			"if this cluster replaces the original, resume it with backup enable --override=other_cluster"
		if agents.known && len(agents.running) == 0 {
			detail = joinDetails(detail, noAgent)
		}

		// Only the operator knows which case this is, and either command does harm in the other one.
		return BackupStore{State: StorePaused, Detail: joinDetails(detail, failures), cure: cure{
			"To resume backups, or to end them in a copy:",
			"tidalctl explain backups_stopped",
		}}
	case !agents.known:
		return BackupStore{State: StoreUnknown, Detail: noLeader}
	case agents.isAhead:
		detail := cmp.Or(failures, "the store has writes that the members lack") // An agent that retries reports no failure.
		return BackupStore{State: StoreFailing, Detail: detail, cure: cure{
			"The store has writes that these members lack. To choose between the two:",
			"tidalctl explain backups_stopped",
		}}
	case isTakenOver:
		detail := fmt.Sprintf("cluster %.8s has taken the store over, so this cluster is no longer backed up to it", agents.owner)
		return BackupStore{State: StoreFailing, Detail: detail, cure: cure{"To take it back or use another store:", "tidalctl explain backups_stopped"}}
	case isUnserved && len(agents.running) == 0:
		return BackupStore{State: StoreNoAgent, Detail: noAgent, cure: startAgent(s, p.Host)}
	case isUnserved && hostIsAbsent && agents.standby != "":
		detail := joinDetails("the agent on "+agents.standby+" is about to take over", late)
		return BackupStore{State: StoreOverdue, Detail: detail, cure: cure{"To see whether it has:", "tidalctl status"}}
	case isUnserved && hostIsAbsent:
		detail := "the directory is on " + p.Host + ", whose agent is not running"
		if last := store.Progress; last.Failure != "" { // Starting the agent may not be enough.
			detail += "; the last error was from " + last.Agent + ": " + last.Failure
		}
		return BackupStore{State: StoreHostGone, Detail: detail, cure: replaceHost(s, p)}
	case isUnserved && failures != "":
		return BackupStore{State: StoreFailing, Detail: failures, cure: retry(s, p)}
	case store.Progress.Failure != "":
		detail := store.Progress.Agent + ": " + store.Progress.Failure
		return BackupStore{State: StoreFailing, Detail: detail, cure: retry(s, p)}
	case late != "":
		return BackupStore{State: StoreOverdue, Detail: late, cure: restartAgent(s, agents.holder)}
	case isUnserved:
		return BackupStore{State: StoreOverdue, Detail: "no agent has finished checking the store", cure: restartAgent(s, p.Host)}
	case agents.holder == "":
		return BackupStore{State: StoreWaiting, Detail: joinDetails("no agent has the lease yet", failures)}
	case store.RecoveryPoint().IsZero():
		return BackupStore{State: StoreWaiting, Detail: savingFirst}
	}
	return BackupStore{State: StoreOK}
}

// lateness says what the store lacks although its policy demands it by now, or returns "".
func lateness(store api.BackupStore, now time.Time) string {
	isPast := func(due time.Time) bool { return !due.IsZero() && now.After(due) }
	progress := store.Progress

	switch {
	case isPast(store.LogDue()) && progress.LogUntil.IsZero():
		return "the log has not been copied yet"
	case isPast(store.LogDue()):
		return "the copied log is " + ageOf(progress.LogUntil, now) + " behind"
	case isPast(store.FullDue()) && progress.SavedAt.IsZero():
		return "no full backup has been saved in " + ageOf(store.Policy.SetAt, now)
	case isPast(store.FullDue()):
		return "the last full backup is " + ageOf(progress.SavedAt, now) + " old"
	}
	return ""
}

func joinDetails(first, second string) string { return strings.TrimSuffix(first+"; "+second, "; ") }

// startAgent returns the cure for an agent that is not running. host is empty if any member's host will do.
func startAgent(s api.Status, host string) cure {
	if deployment, inPods := agentDeployment(s); inPods {
		return cure{"To see why the agent is not running:", "kubectl describe deployment " + deployment}
	}
	return cure{"To start the agent, run this on " + cmp.Or(host, "each host") + ":", "sudo systemctl enable --now tidal-backup"}
}

// restartAgent returns the cure for an agent that makes no progress. host is empty if it is not known which one that is.
func restartAgent(s api.Status, host string) cure {
	if deployment, inPods := agentDeployment(s); inPods {
		return cure{"To restart the agent:", "kubectl rollout restart deployment " + deployment}
	}
	return cure{"To restart the agent, run this on " + cmp.Or(host, "each host") + ":", "sudo systemctl restart tidal-backup"}
}

// retry returns the cure for an error that an agent has reported.
func retry(s api.Status, p api.BackupPolicy) cure {
	const fixFirst = "Fix the agent's error, and then "

	// After "backup enable", a declared policy would no longer follow the agent's flags.
	if p.SetBy == api.SetByAgent {
		return cure{fixFirst + "restart it:", restartAgent(s, "").command}
	}
	return cure{fixFirst + "try again:", "tidalctl backup enable " + words.Quote(p.Store)}
}

// replaceHost returns the cure for a directory whose host has no agent.
func replaceHost(s api.Status, p api.BackupPolicy) cure {
	hostIsUp := slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		return r.Name == p.Host && r.Reachable && r.Role != api.RoleRemoved
	})
	if _, inPods := agentDeployment(s); hostIsUp || inPods {
		return startAgent(s, p.Host)
	}
	return cure{"If " + p.Host + " is gone, run this on another host:", "sudo tidalctl backup enable " + words.Quote(p.Store)}
}

// agentDeployment returns the name of the agents' Deployment, or false if the cluster does not run on Kubernetes.
func agentDeployment(s api.Status) (string, bool) {
	release, inPods := KubernetesName(s)
	return words.Quote(release + "-backup"), inPods
}

// KubernetesName returns the prefix of the cluster's Kubernetes objects. It returns false unless the members have the
// addresses that the Helm chart and the manifests give them, such as tidal-0.tidal-peers:9600.
func KubernetesName(s api.Status) (string, bool) {
	for _, r := range s.Regions {
		service, isOwn := strings.CutPrefix(r.GRPCAddr, r.Name+".")
		name, isPeers := strings.CutSuffix(service, "-peers:9600")
		if isOwn && isPeers {
			return name, true
		}
	}
	return "", false
}
