package doctor

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// Backups is what is known of the cluster's backups.
type Backups struct {
	Store   string    // empty: no context names it
	Newest  time.Time // when the newest whole backup was taken; zero: there is none
	Err     error     // the store cannot be read, which fails the check
	Pending bool      // the store has not been read yet

	Until   time.Time     // up to which the newest whole backup has every write; zero: Newest
	LogEnd  time.Time     // of the newest range; zero: no follower has copied the log
	ReadAgo time.Duration // how long before the status the store was read
	Other   string        // the cluster of the store's newest backup, if that is not this one
	Damaged []string      // the descriptions that cannot be understood
}

// RecoveryPoint returns the latest moment to which the cluster can be restored; zero: there is none.
func (b Backups) RecoveryPoint() time.Time {
	if full := cmp.Or(b.Until, b.Newest); full.After(b.LogEnd) {
		return full
	}
	return b.LogEnd
}

// unread says why nothing is known of the store; empty: it was read.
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
		return measured{fails: true, detail: "the store contains none for this cluster"}
	}
	return measured{value: new(max(s.At.Sub(b.Newest).Milliseconds(), 0)), detail: b.Store}
}

// recoveryPoint measures how far the log in the store was behind the cluster when the store was read. Without a follower it only
// names the recovery point, because backupAge limits the age of a full backup.
func recoveryPoint(s Input) measured {
	b := s.Backups
	point := b.RecoveryPoint().UTC().Format(time.RFC3339)
	switch {
	case b.unread() != "":
		return measured{detail: b.unread()}
	case b.RecoveryPoint().IsZero():
		return measured{detail: "there is no backup of this cluster"}
	case b.LogEnd.IsZero():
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
	return m
}

// backupStore counts the damaged descriptions, and a newest backup of another cluster, which a restore would choose.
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
