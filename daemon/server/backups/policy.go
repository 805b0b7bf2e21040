package backups

import (
	"cmp"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/tidaldb/tidal/daemon/api"
)

// Limits on text from clients, in bytes.
const (
	maxStoreBytes     = 1024
	maxNameBytes      = 255
	maxRecipientBytes = 2048 // A post-quantum age key has nearly 2,000.
	maxFailureBytes   = 1024
	// maxPolicyBytes bounds the recipients of all stores, which are most of the item that holds the policies.
	maxPolicyBytes = 256 << 10
)

// occasion holds the inputs to a change that do not come from the client.
type occasion struct {
	cluster     string
	now         time.Time
	directoryID string // random
}

// check returns an error for a change that is invalid whatever the current policies are.
func check(c api.BackupPolicyChange) error {
	const week = 7 * 24 * time.Hour
	isLocation := path.IsAbs(c.Store) || strings.HasPrefix(c.Store, "s3://")
	isAuthority := c.SetBy == api.SetBySave || c.SetBy == api.SetByAgent || c.SetBy == api.SetByOperator
	longest := api.MaxBackupPeriod.Milliseconds()

	switch {
	case !isLocation || len(c.Store) > maxStoreBytes || strings.ContainsFunc(c.Store, unicode.IsControl):
		return api.BadField("store", "is %q; expected an absolute path or an s3:// URL of at most %d bytes", api.Shortened(c.Store), maxStoreBytes)
	case !isAuthority:
		return api.BadField("set_by", "is %q; expected operator, agent or save", api.Shortened(c.SetBy))
	case c.EveryMS != 0 && (c.EveryMS < time.Second.Milliseconds() || c.EveryMS > longest):
		return api.BadField("every_ms", "is %d; expected 0, or 1000 to %d", c.EveryMS, longest)
	case c.AtMS < 0 || c.AtMS >= week.Milliseconds():
		return api.BadField("at_ms", "is %d; expected 0 to %d", c.AtMS, week.Milliseconds()-1)
	case c.Keep < 0:
		return api.BadField("keep", "is %d; expected at least 0", c.Keep)
	case c.KeepWithinMS < 0 || c.KeepWithinMS > (1<<63-1)/int64(time.Millisecond):
		return api.BadField("keep_within_ms", "is %d; expected 0 to 292 years", c.KeepWithinMS)
	case c.Enabled && c.EveryMS == 0 && !c.Follow:
		return api.BadField("every_ms", "is 0 and follow is false, so nothing would be backed up")
	case len(c.Recipients) > api.MaxBackupRecipients:
		return api.BadField("recipients", "has %d keys; expected at most %d", len(c.Recipients), api.MaxBackupRecipients)
	case slices.ContainsFunc(c.Recipients, func(key string) bool { return !strings.HasPrefix(key, "age1") || len(key) > maxRecipientBytes }):
		return api.BadField("recipients", "must be age public keys, which begin with age1") // Never repeat what may be a private key.
	case c.NoEncryption && len(c.Recipients) > 0:
		return api.BadField("no_encryption", "cannot be combined with recipients")
	case strings.ContainsAny(c.DirectoryID, `/\.`): // It becomes part of a file name.
		return api.BadField("directory_id", "is %q; expected no dots or slashes", api.Shortened(c.DirectoryID))
	}

	if err := checkName("host", c.Host); err != nil {
		return err
	}
	return cmp.Or(checkName("declarer", c.Declarer), checkName("cluster_id", c.ClusterID), checkName("directory_id", c.DirectoryID))
}

func checkName(field, name string) error {
	if len(name) > maxNameBytes || strings.ContainsFunc(name, unicode.IsControl) {
		return api.BadField(field, "is %q; expected at most %d bytes without control characters", api.Shortened(name), maxNameBytes)
	}
	return nil
}

// apply returns the policies after a change. The revision stays the same if the change has no effect. It may modify all.Stores.
func apply(all api.BackupPolicies, change api.BackupPolicyChange, o occasion) (api.BackupPolicies, error) {
	current, exists := all.Find(change.Store)
	if change.IsByOperator() && change.Version != current.Version {
		detail := fmt.Sprintf("the backup policy for %s has just been changed; run the command again", change.Store)
		return all, api.NewProblem(api.CodePreconditionFailed, detail)
	}

	next := changed(current, change, o)
	if exists && reflect.DeepEqual(next, current) && !change.IsByOperator() {
		return all, nil
	}

	all.Revision++
	next.Version = all.Revision
	isOnlyLearned := change.SetBy == api.SetBySave && !change.IsByOperator() && next.HasSameRetention(current)
	if current.Enabled && isOnlyLearned {
		next.Version = current.Version // Learning the recipients does not call for another backup.
	} else {
		next.SetAt = o.now
	}

	switch {
	case change.IsByOperator() && next.ClusterID != o.cluster:
		// A failed "backup enable" returns to an inherited policy, whose retention must not pass for a new choice.
		next.RetentionVersion = change.RetentionVersion
		next.RetentionSetAt = change.RetentionSetAt
	case choosesRetention(current, next, change):
		next.RetentionVersion = next.Version
		next.RetentionSetAt = o.now
	}

	all.Stores = slices.DeleteFunc(all.Stores, func(p api.BackupPolicy) bool { return p.Store == next.Store })
	if change.SetBy == api.SetByAgent && next.SetBy == api.SetByAgent {
		disableFormerStores(all.Stores, next.Declarer)
	}

	var err error
	all.Stores, err = insert(all.Stores, next)
	return all, err
}

// choosesRetention reports whether change, which turns current into next, is a decision about the retention. Resuming a
// policy is none, and neither is the default of a new one: the store may know of a later decision that this cluster has lost.
func choosesRetention(current, next api.BackupPolicy, change api.BackupPolicyChange) bool {
	isDefault := change.IsByOperator() && !hasSchedule(current)
	return change.SetsRetention || !isDefault && !next.HasSameRetention(current)
}

// hasSchedule reports whether a policy calls for any backups when it is enabled. A first "backup enable" that fails leaves a
// policy without a schedule, which is no decision against the store.
func hasSchedule(p api.BackupPolicy) bool { return p.EveryMS != 0 || p.Follow }

// changed returns what a change makes of a store's policy, which is zero if the store has none.
func changed(current api.BackupPolicy, change api.BackupPolicyChange, o occasion) api.BackupPolicy {
	if len(change.Recipients) == 0 && !change.NoEncryption {
		change.Recipients = current.Recipients
	}

	switch {
	case change.IsByOperator():
	case change.SetBy == api.SetBySave && current.Store == "":
		return api.BackupPolicy{Store: change.Store, Recipients: change.Recipients, SetBy: api.SetBySave, ClusterID: o.cluster}
	case change.SetBy == api.SetBySave:
		// Only whoever set an enabled policy may replace its recipients.
		if !current.Enabled || len(current.Recipients) == 0 {
			current.Recipients = change.Recipients
		}

		// An agent has found a retention in the store that this cluster has lost. Its key must not be able to shorten one.
		if change.SetsRetention {
			return current.KeepingAlso(change.BackupPolicy)
		}
		return current
	case change.SetBy == api.SetByAgent && current.SetBy == api.SetByOperator && hasSchedule(current):
		return current
	}

	next := change.BackupPolicy
	next.Version = current.Version
	next.SetAt = current.SetAt
	next.RetentionVersion = current.RetentionVersion
	next.RetentionSetAt = current.RetentionSetAt
	next.TakesOver = change.TakesOver && change.IsByOperator()
	switch {
	case change.IsByOperator():
		next.ClusterID = cmp.Or(change.ClusterID, o.cluster)
	case current.Enabled: // A staging copy may have the same flags as production, so they do not resume an inherited policy.
		next.ClusterID = current.ClusterID
	default:
		next.ClusterID = o.cluster
	}

	// On another host, the path may lead to another directory, and the former one must stop counting as the store.
	isPutBack := change.IsByOperator() && change.DirectoryID != "" && change.DirectoryID != current.DirectoryID
	switch {
	case !next.IsDirectory():
		next.DirectoryID = ""
	case isPutBack: // A failed "backup enable" returns to the former policy, whose marker is the one in the directory.
	case next.Host != current.Host || current.DirectoryID == "":
		next.DirectoryID = o.directoryID
	default:
		next.DirectoryID = current.DirectoryID
	}
	return next
}

// disableFormerStores disables the policies that an agent's earlier flags have declared.
func disableFormerStores(all []api.BackupPolicy, declarer string) {
	for i, p := range all {
		if p.SetBy == api.SetByAgent && p.Declarer == declarer {
			all[i].Enabled = false
		}
	}
}

// insert adds a policy for a store that all lacks, forgetting the oldest disabled ones if that takes room.
func insert(all []api.BackupPolicy, p api.BackupPolicy) ([]api.BackupPolicy, error) {
	enabled := 0
	for _, other := range all {
		if other.Enabled {
			enabled++
		}
	}
	if p.Enabled && enabled >= api.MaxFollowedStores {
		return nil, api.BadField("store", "backups to %d stores are enabled, which is the limit; disable one first", enabled)
	}

	for len(all) >= api.MaxBackupPolicies || recipientBytes(p)+recipientBytes(all...) > maxPolicyBytes {
		oldest := -1
		for i, other := range all {
			if !other.Enabled && (oldest < 0 || other.Version < all[oldest].Version) {
				oldest = i
			}
		}
		if oldest < 0 {
			return nil, api.BadField("recipients", "the recipients of all stores would exceed %d bytes", maxPolicyBytes)
		}
		all = slices.Delete(all, oldest, oldest+1)
	}

	all = append(all, p)
	slices.SortFunc(all, func(a, b api.BackupPolicy) int { return strings.Compare(a.Store, b.Store) })
	return all, nil
}

func recipientBytes(policies ...api.BackupPolicy) (n int) {
	for _, p := range policies {
		for _, key := range p.Recipients {
			n += len(key)
		}
	}
	return n
}

// settled records what it means that an agent was granted leases. A new directory is now on its host. And an agent only
// offers to serve a paused policy once it has found that this cluster replaces the store's owner.
//
// It also ends a takeover once an agent has found the owner running. An interrupted "backup enable" leaves its override
// behind, which must not apply at the owner's next restart.
func settled(all api.BackupPolicies, offer api.BackupOffer, granted []string, cluster string) api.BackupPolicies {
	next := api.BackupPolicies{Revision: all.Revision, Stores: slices.Clone(all.Stores)}
	for i, p := range next.Stores {
		checked, offered := offerFor(offer, p)
		if isRefused := checked.Version == p.Version && checked.Owner != ""; isRefused && p.TakesOver {
			next.Stores[i].TakesOver = false
			next.Revision = all.Revision + 1
		}
		if !offered || !slices.Contains(granted, checked.Store) {
			continue
		}

		if p.IsDirectory() && p.Host == "" {
			next.Stores[i].Host = offer.Agent
			next.Revision = all.Revision + 1
		}
		if p.ClusterID != cluster {
			next.Stores[i].ClusterID = cluster
			next.Revision = all.Revision + 1
		}
	}
	return next
}
