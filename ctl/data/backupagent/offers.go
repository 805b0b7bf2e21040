package backupagent

import "github.com/tidaldb/tidal/daemon/api"

// Able returns the running agents that have found that they can serve the current version of p.
func Able(s api.Status, p api.BackupPolicy) (agents []string) {
	for _, a := range s.BackupAgents() {
		for _, offer := range a.Stores {
			if offer.Store == p.Store && offer.Version == p.Version && offer.Failure == "" {
				agents = append(agents, a.Agent)
			}
		}
	}
	return agents
}

// Failures returns why running agents cannot serve the current version of p, by agent.
func Failures(s api.Status, p api.BackupPolicy) map[string]string {
	failures := map[string]string{}
	for _, a := range s.BackupAgents() {
		for _, offer := range a.Stores {
			if offer.Store == p.Store && offer.Version == p.Version && offer.Failure != "" {
				failures[a.Agent] = offer.Failure
			}
		}
	}
	return failures
}

// OtherOwner returns the id of another cluster that owns p's store according to a running agent, or "" if no agent has
// found one.
func OtherOwner(s api.Status, p api.BackupPolicy) string {
	for _, a := range s.BackupAgents() {
		for _, offer := range a.Stores {
			if offer.Store == p.Store && offer.Version == p.Version && offer.Owner != "" {
				return offer.Owner
			}
		}
	}
	return ""
}
