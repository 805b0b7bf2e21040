package doctor

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Backups summarizes the cluster's backup store.
type Backups struct {
	Store   string    // empty if the context does not set a store
	Newest  time.Time // time of the newest complete backup, or zero
	Err     error     // the store cannot be read, which fails the check
	Pending bool      // the store has not been read yet

	Until   time.Time     // the newest complete backup contains every write up to this time; defaults to Newest
	LogEnd  time.Time     // end of the newest log range, or zero if the log was never copied
	ReadAgo time.Duration // how long before the status the store was read
	Other   string        // the cluster that owns the store's newest backup, if it is a different one
	Damaged []string      // backups with corrupt metadata
}

// RecoveryPoint returns the latest time that the cluster can be restored to, or zero if there is no backup.
func (b Backups) RecoveryPoint() time.Time {
	if full := cmp.Or(b.Until, b.Newest); full.After(b.LogEnd) {
		return full
	}
	return b.LogEnd
}

// unread explains why the store's contents are unknown. It returns "" if the store was read.
func (b Backups) unread() string {
	switch {
	case b.Pending:
		return "the store has not been read yet"
	case b.Store == "":
		return "no backup store is set in the context: tidalctl help contexts"
	case b.Err != nil:
		return "the store cannot be read"
	}
	return ""
}

// backupAge measures the time since the newest backup, by the clock of the member that gave the status.
func backupAge(s Input) measured {
	b := s.Backups
	switch {
	case b.Err != nil && !b.Pending:
		return measured{fails: true, detail: b.Err.Error(), command: "tidalctl backup list {store}"}
	case b.unread() != "":
		return measured{detail: b.unread()}
	case b.Newest.IsZero():
		return measured{fails: true, detail: "the store contains none for this cluster"}.withCure(policyCure(s))
	}

	age := max(s.At.Sub(b.Newest).Milliseconds(), 0)
	return measured{value: &age, limit: backupAgeLimit(s).Milliseconds(), detail: b.Store}.withCure(policyCure(s))
}

// backupAgeLimit returns how old the newest backup in the context's store may be, given the schedule of its policy or
// of the user's own job.
func backupAgeLimit(s Input) time.Duration {
	record, _ := s.BackupRecord()
	everyMS := record.Job.EveryMS
	if p, hasPolicy := contextPolicy(s); hasPolicy && p.EveryMS > 0 {
		everyMS = p.EveryMS
	}
	return api.BackupAgeLimitFor(time.Duration(everyMS) * time.Millisecond)
}

// contextPolicy returns the policy for the context's store, or false if none is enabled.
func contextPolicy(s Input) (api.BackupPolicy, bool) {
	p, _ := s.BackupPolicies().Find(strings.TrimRight(s.Backups.Store, "/"))
	return p, p.Enabled
}

// policyCure returns the advice for the context's store if it lacks backups. It is zero if the store has no policy.
func policyCure(s Input) cure {
	p, hasPolicy := contextPolicy(s)
	if !hasPolicy {
		return cure{}
	}

	for _, b := range policyStores(s.Status) {
		if b.Store == p.Store && b.Bad() {
			return b.cure
		}
	}
	return cure{"To see what this machine finds in the store:", "tidalctl backup list " + words.Quote(p.Store)}
}

// recoveryPoint measures how far the copied log lagged behind the cluster when the store was read. Without a
// backup follower, it only reports the recovery point, because backupAge already checks the age of full
// backups.
func recoveryPoint(s Input) measured {
	b := s.Backups
	point := b.RecoveryPoint().UTC().Format(time.RFC3339)
	policy, hasPolicy := contextPolicy(s)
	switch {
	case b.unread() != "":
		return measured{detail: b.unread()}
	case b.RecoveryPoint().IsZero():
		return measured{detail: "there is no backup of this cluster"}
	case b.LogEnd.IsZero(), hasPolicy && !policy.Follow:
		return measured{passes: true, detail: point + ", the newest backup; the log is not copied"}
	}
	m := measured{
		value:  new(max((s.At.Sub(b.LogEnd) - b.ReadAgo).Milliseconds(), 0)),
		minor:  b.Newest.Sub(b.LogEnd) > api.BackupFollowerRetired,
		detail: point + ", the end of the copied log",
	}
	if b.RecoveryPoint().After(b.LogEnd) {
		m.detail = point + ", the newest backup; the copied log ends at " + b.LogEnd.UTC().Format(time.RFC3339)
	}
	return m.withCure(policyCure(s))
}

// backupStore counts the backups with corrupt metadata. It adds one if the newest backup belongs to another
// cluster, because a restore would choose it.
func backupStore(s Input) measured {
	b := s.Backups
	if b.unread() != "" {
		return measured{detail: b.unread()}
	}
	m := measured{value: new(int64(len(b.Damaged)))}
	var details []string
	if b.Other != "" {
		*m.value++
		details = append(details, fmt.Sprintf("the newest backup belongs to cluster %s, but this is cluster %s", b.Other, words.Or(s.ClusterID)))
	}
	if len(b.Damaged) > 0 {
		detail := b.Damaged[0] + " is corrupt"
		if more := len(b.Damaged) - 1; more > 0 {
			detail = fmt.Sprintf("%s and %d more are corrupt", b.Damaged[0], more)
		}
		details, m.command = append(details, detail), "tidalctl backup verify {store}"
	}
	m.detail = strings.Join(details, "; ")
	return m
}
