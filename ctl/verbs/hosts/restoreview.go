package hosts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// restoreChecks describes what r would do, for the dry run and the confirmation.
func restoreChecks(r *restoration.Restore, j *job.Job) []api.Check {
	p := r.Plan
	if r.Continues() {
		return []api.Check{kit.Effect("this continues the restore %s of %s", p.ID, p.Pinned())}
	}

	checks := []api.Check{kit.Passed("backup", "the restore starts from backup %.8s, and reads %s", p.Point.Backup, words.Bytes(p.Point.Bytes))}
	for _, m := range r.Members {
		checks = append(checks, restoreHostCheck(r, m))
	}
	for _, name := range r.Without {
		checks = append(checks, restoreWarning("host", leftOutWarning(name)))
	}
	for _, o := range j.States() {
		if slices.Contains(o.Edited, bundle.APIKeys) {
			checks = append(checks, restoreWarning("keys", o.Member+" keeps its own edit of "+bundle.APIKeys+", which does not apply to the other hosts"))
		}
	}

	switch former := r.Former; {
	case r.Found == restoration.Served:
		detail := fmt.Sprintf("this is a new restore, and does not continue any other; the latest one, %s of %s, has finished", former.ID, former.Pinned())
		checks = append(checks, restoreWarning("former_restore", detail))
	case r.Found.IsUnfinished() && former.Pinned() != p.Pinned():
		detail := fmt.Sprintf("the unfinished restore %s was of %s; this one starts over with %s", former.ID, former.Pinned(), p.Pinned())
		checks = append(checks, restoreWarning("former_restore", detail))
	}

	effect := kit.Effect("%s will be replaced by a new cluster with the data of %s", j.Dir.Name, p.Pinned())
	return append(checks, restoreKeysCheck(j), restoreErasuresCheck(), restoreLossCheck(r), effect)
}

func restoreWarning(code, detail string) api.Check {
	return api.Check{Code: code, OK: true, Warning: true, Detail: detail}
}

func leftOutWarning(member string) string {
	return member + " is left out; if its host comes back, stop tidald and tidal-backup there at once, " +
		"because it still has the old cluster's data and keys"
}

// describeOldData says what happens to the data on m's host.
func describeOldData(r *restoration.Restore, m bundle.Member) string {
	switch report := r.Report(m); {
	case r.OldData(m) != "" && (report.IsEmptied || report.IsMoving):
		return "its data is already in " + r.OldData(m)
	case report.HasData:
		return "its data in " + report.DataDir + " is moved aside"
	}
	return "it has no old data"
}

func restoreHostCheck(r *restoration.Restore, m bundle.Member) api.Check {
	role := "joins as a voter"
	switch {
	case !r.Plan.Votes(m.Name):
		role = "joins as a non-voter"
	case m.Name == r.Plan.Founder && m.Name != r.Reader:
		role = "restores the backup, which it gets from " + r.Reader
	case m.Name == r.Plan.Founder:
		role = "restores the backup"
	}
	return kit.Passed("host", "%s %s; %s", m.Name, role, describeOldData(r, m))
}

func restoreKeysCheck(j *job.Job) api.Check {
	file := credential.KeyFileOf(j.Dir.Written(bundle.APIKeys))
	names := file.Names()
	for i, name := range names {
		if key, err := auth.ParseGrants(file.RolesOf(name)); err == nil && key.Limited() {
			names[i] += " (limited to " + kit.CollectionList(key.Collections) + ")"
		}
	}

	keys := strings.Join(names, ", ")

	// A host's files prove nothing, because it may have been removed, or down during a revocation.
	if j.Roster.HasLeader() {
		return kit.Passed("keys", "these API keys will be valid: %s", keys)
	}
	return restoreWarning("keys", "no leader can confirm that the keys are current, so one that another operator has revoked may become valid again, "+
		"and one that they have narrowed may regain its access; these API keys will be valid: "+keys)
}

// restoreErasuresCheck completes what the plan says about the store's user deletions.
func restoreErasuresCheck() api.Check {
	return kit.Passed("erasures", "users whose deletion has not reached the store are erased too, if a voter's old data has it "+
		"and comes from the same original cluster as the backup")
}

// restoreLossCheck says which writes the new cluster will not have.
func restoreLossCheck(r *restoration.Restore) api.Check {
	point := r.Plan.Point
	lost := fmt.Sprintf("all writes after index %d will be lost", point.Index)
	if !point.Time.IsZero() {
		lost = fmt.Sprintf("all writes after %s (index %d) will be lost", point.Time.UTC().Format(time.RFC3339), point.Index)
	}

	var running restoration.Status
	for _, m := range r.Members {
		report := r.Report(m)
		isOfUnfinished := report.IsEmptied && report.Record.IsPartOf(r.Plan)
		if report.Status.Index > running.Index && !isOfUnfinished {
			running = report.Status
		}
	}
	lost += runningLoss(point, running)
	for _, m := range r.Members {
		lost += queuedLoss(m.Name, r.Report(m).Status)
	}
	return restoreWarning("loss", lost)
}

// runningLoss describes what the running member that is furthest ahead has beyond point.
func runningLoss(point staging.Point, running restoration.Status) string {
	switch {
	case running.ClusterID == "":
		return ""
	case running.ClusterID != point.ClusterID:
		return fmt.Sprintf(", and so will every write to the running cluster %.8s, because the backup is from cluster %.8s", running.ClusterID, point.ClusterID)
	case running.Index < point.Index:
		return fmt.Sprintf("; the running members are only at index %d, and if that is because the backup is from a recovery that gave them up, "+
			"all of their writes since that recovery will be lost too", running.Index)
	}
	return fmt.Sprintf("; the running members have reached index %d, and accept writes until they are stopped", running.Index)
}

// queuedLoss describes the queued writes of a member, if it has any. They may be older than the restored point.
func queuedLoss(member string, s restoration.Status) string {
	if s.Queued == 0 {
		return ""
	}
	return fmt.Sprintf("; the restore also discards %s on %s", words.Plural(s.Queued, "queued ack=local write"), member)
}

// restoredCluster is the output of "hosts restore".
type restoredCluster struct {
	ID        string `json:"id"` // the value for --again
	Store     string `json:"store"`
	Target    string `json:"target"`     // the pinned TARGET in STORE@TARGET; never "latest"
	Index     uint64 `json:"index"`      // the old cluster's last log entry that was restored
	ClusterID string `json:"cluster_id"` // the new cluster's id

	Members []restoredMember `json:"members"`
}

type restoredMember struct {
	Member string `json:"member"`
	Host   string `json:"host"`
	Role   string `json:"role"`
	// OldData is the directory on the host to which the data was moved, if there was any.
	OldData string `json:"old_data,omitempty"`
	// EarlierData lists the directories on the host to which other restores have moved data, oldest first.
	EarlierData []string `json:"earlier_data,omitempty"`
	// Backups is set if the host's agent has resumed backups.
	Backups bool `json:"backups"`
}

func restoredDocument(r *restoration.Restore, backups []resumedStore) output.Document {
	p := r.Plan
	result := restoredCluster{ID: p.ID, Store: p.Store, Target: p.Point.Target, Index: p.Point.Index, ClusterID: r.ClusterID}
	for _, m := range r.Members {
		member := restoredMember{
			Member: m.Name, Host: m.Host(), Role: api.RoleNonVoter,
			OldData: r.OldData(m), EarlierData: r.EarlierData(m),
			Backups: slices.ContainsFunc(backups, func(s resumedStore) bool { return s.agent == m.Name }),
		}
		if p.Votes(m.Name) {
			member.Role = api.RoleVoter
		}
		result.Members = append(result.Members, member)
	}

	names := kit.NamesOf(result.Members, func(m restoredMember) string { return m.Member })
	return output.Document{Kind: "hosts-restore", Value: result, Names: names, View: func(bool) output.View {
		t := kit.Table("member", "host", "role", "old data")
		for _, m := range result.Members {
			kit.AddRow(&t, m.Member, m.Host, doctor.RoleName(m.Role), cmp.Or(m.OldData, "-"))
		}
		return output.View{Headline: p.Pinned() + " was restored as cluster " + r.ClusterID, Notes: restoredNotes(r, backups), Sections: []output.Section{t}}
	}}
}

// restoredNotes returns what is left for the operator to do.
func restoredNotes(r *restoration.Restore, backups []resumedStore) []string {
	notes := backupNotes(r, backups)

	if r.Plan.PinsCluster {
		notes = append(notes, "cluster_id is set to the new id, which takes effect at the next restart: tidalctl rolling restart")
	}

	// The plan has warned of this too, but perhaps in an earlier run, or to another operator.
	for _, name := range r.Without {
		notes = append(notes, leftOutWarning(name))
	}

	for _, m := range r.Members {
		if earlier := r.EarlierData(m); len(earlier) > 0 {
			notes = append(notes, m.Name+" still has data from before earlier restores: "+strings.Join(earlier, ", "))
		}
	}
	return append(notes, "keep any old data until you have checked the cluster, because it may be the only copy of later writes",
		"deleted users stay in the old data, so then remove it from each member: tidalctl quarantine clear NAME")
}
