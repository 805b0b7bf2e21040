package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	// storeTimeout is the default limit for reading the backup stores. The cluster is down meanwhile.
	storeTimeout = 30 * time.Second
	// storeGrace is how long a read may take to stop after that. A read from a hung mount never stops, and is abandoned.
	storeGrace = 3 * time.Second
)

// checkSplitBrain is the refusal code, and the name for --override, of the check that the cluster has not gone on without
// a plan's survivor.
const checkSplitBrain = "split_brain"

// clusterStores returns the backup stores of a cluster, according to its running members.
func clusterStores(clusterID string, running []api.LocalStatus, now time.Time) (places []string) {
	cluster := api.Status{ClusterID: clusterID, At: now}
	for _, s := range running {
		if s.ClusterID == clusterID {
			cluster.Regions = append(cluster.Regions, api.Region{Upkeep: s.Upkeep})
		}
	}

	// The policies are replicated, so they name a store even if the survivors have missed its agent's reports.
	for _, store := range cluster.BackupStores() {
		if !store.Paused {
			places = append(places, store.Policy.Store)
		}
	}

	// A retired store counts too, because its follower may have been stopped just before the outage.
	record, _ := cluster.BackupRecord()
	for _, followed := range record.Stores() {
		places = append(places, followed.Store)
	}
	return append(places, record.SavedIn.Store, record.Store.Directory)
}

// storeSearch holds the flags with which "recover plan" finds and opens backup stores.
type storeSearch struct {
	extra []string
	keys  stores.Keys
}

// validate rejects mistakes in the flags.
func (s storeSearch) validate() error {
	for _, place := range s.extra {
		if _, err := stores.Parse(place); err != nil {
			return err
		}
	}
	return nil
}

// places returns the names of the stores to read, each once.
func (s storeSearch) places(f *kit.Factory, p api.RecoverPlan, running []api.LocalStatus) (names []string) {
	for _, place := range slices.Concat(s.extra, clusterStores(p.ClusterID, running, time.Now()), []string{f.Selection().Backups()}) {
		if place != "" {
			names = append(names, stores.Name(place))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// storeReport is what "recover plan" has found in one backup store.
type storeReport struct {
	Store string `json:"store"`
	// KnownUntil is the time up to which the store knows of user deletions. It is zero if they were not read.
	KnownUntil time.Time `json:"known_until,omitzero"`
	// Unread says why the store, or a part of it, was not read, and what would help.
	Unread []string `json:"unread,omitempty"`
	// Ahead is set if the store has writes that the survivor lacks.
	Ahead *storeAhead `json:"ahead,omitempty"`

	users      entity.Erasures
	enabled    []string   // the cluster's stores, according to the policies in this one
	ownUntil   time.Time  // the end of the survivor's own history in the store
	isFollowed bool       // the store is still receiving the cluster's log
	lastWrite  *time.Time // of the cluster's latest log segment; zero if there is none, and nil if that is unknown
}

// storeAhead is the end of a store that goes further than the survivor's log.
type storeAhead struct {
	Index uint64    `json:"index"`
	Until time.Time `json:"until,omitzero"`
	// Restore is the command that prints the steps to restore the cluster to there.
	Restore string `json:"restore"`
	// Recovered is set if the writes are from a history that another recovery has begun without the survivor.
	Recovered bool `json:"recovered,omitempty"`
}

// storeReader compares backup stores with the disk of a plan's survivor.
type storeReader struct {
	f        *kit.Factory
	keys     stores.Keys
	survivor api.RecoverView
	// seen is the index up to which the stores' writes are already known, and so are not reported again.
	seen uint64
	// watches makes the reader find out whether the stores are still receiving the log, which can take some seconds.
	watches bool
}

// readAll reads the stores at places, and those that their policies name, which may have been enabled while the survivor
// was down. It returns after the timeout at the latest.
func (r storeReader) readAll(ctx context.Context, places []string) (reports []storeReport) {
	ctx, cancel := r.f.Within(ctx, storeTimeout)
	defer cancel()

	for len(places) > 0 {
		reports = append(reports, r.readConcurrently(ctx, places)...)
		places = unreadStores(reports)
	}
	return reports
}

// unreadStores returns the stores that the reports name, but that have no report of their own.
func unreadStores(reports []storeReport) (places []string) {
	for _, r := range reports {
		for _, place := range r.enabled {
			isRead := slices.ContainsFunc(reports, func(other storeReport) bool { return other.Store == place })
			if !isRead && !slices.Contains(places, place) {
				places = append(places, place)
			}
		}
	}
	return places
}

func (r storeReader) readConcurrently(ctx context.Context, places []string) []storeReport {
	reports := make([]storeReport, len(places))
	var reading sync.WaitGroup
	for i, place := range places {
		reading.Go(func() { reports[i] = r.readOrAbandon(ctx, place) })
	}
	reading.Wait()
	return reports
}

func (r storeReader) readOrAbandon(ctx context.Context, place string) storeReport {
	done := make(chan storeReport, 1)
	go func() {
		report := storeReport{Store: place}
		if err := r.read(ctx, &report); err != nil {
			report.Unread = append(report.Unread, explainUnread(place, cmp.Or(ctx.Err(), err)))
		}
		done <- report
	}()

	select {
	case report := <-done:
		return report
	case <-ctx.Done():
	}

	select {
	case report := <-done:
		return report
	case <-time.After(storeGrace):
		return storeReport{Store: place, Unread: []string{explainUnread(place, ctx.Err())}}
	}
}

var (
	errNoBackups    = errors.New("there are no backups at that location")
	errOtherCluster = errors.New("it belongs to another cluster")
)

// read fills in report. After an error, report keeps what was found until then.
func (r storeReader) read(ctx context.Context, report *storeReport) error {
	history, err := historyName(r.survivor)
	if err != nil {
		return err
	}
	store, err := stores.Open(report.Store)
	if err != nil {
		return err
	}

	catalog, err := backup.Scan(ctx, store)
	if err != nil {
		return err
	}
	if len(catalog.All()) == 0 {
		return errNoBackups
	}
	if !slices.ContainsFunc(catalog.All(), func(b backup.Backup) bool { return b.ClusterID == r.survivor.ClusterID }) {
		return errOtherCluster
	}

	// This needs only names and descriptions, so it works without an identity.
	log, err := archive.List(ctx, store)
	if err != nil {
		return err
	}
	report.Ahead = r.ahead(report.Store, history, catalog.Backups, log)
	if end, ok := archive.Furthest(history, catalog.Backups, log); ok {
		report.ownUntil = end.Range.To
	}

	if policies, err := backup.ReadPolicies(ctx, store); err == nil && policies.ClusterID == r.survivor.ClusterID {
		report.enabled = policies.EnabledStores()
	}

	// The watch runs beside the rest, so that it does not use up the time for reading deletions.
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		report.isFollowed = r.watches && backupagent.IsFollowed(ctx, store, r.survivor.ClusterID)
		if last, err := backupagent.LastWrite(ctx, store, r.survivor.ClusterID); err == nil { // No store may hold up a recovery.
			report.lastWrite = &last
		}
	})

	if !r.survivor.CanErase {
		return nil
	}
	readable, err := r.decrypted(ctx, report.Store, store)
	if err != nil {
		return err
	}
	return r.readErasures(ctx, readable, history, report)
}

// ahead returns the end of the store at place if it has writes that the survivor, which belongs to history, lacks. backups
// must be in the store's order.
func (r storeReader) ahead(place, history string, backups []backup.Backup, log []archive.Segment) *storeAhead {
	known := max(r.survivor.Last.Index, r.seen)

	// Indexes mean nothing across a recovery, and the survivor has none of the writes after it.
	newest := slices.IndexFunc(backups, func(b backup.Backup) bool { return b.ClusterID == r.survivor.ClusterID })
	isRecovered := newest >= 0 && follow.IsRecoveredWithout(backups[newest].History, history)
	if isRecovered {
		history = backups[newest].History
		known = r.seen
	}

	end, ok := archive.Furthest(history, backups, log)
	if !ok || end.Range.LastIndex <= known {
		return nil
	}
	return &storeAhead{Index: end.Range.LastIndex, Until: end.Range.To, Restore: r.restoreCommand(place, end), Recovered: isRecovered}
}

// refuseSecondCluster returns a refusal if a store shows that the cluster has gone on without p's survivor, unless override
// accepts the loss of that cluster's writes.
func refuseSecondCluster(p api.RecoverPlan, reports []storeReport, override []string) error {
	if slices.Contains(override, checkSplitBrain) {
		return nil
	}

	for _, r := range reports {
		switch {
		case r.Ahead != nil && r.Ahead.Recovered && !r.isOutdated(reports):
			return &cmderr.RefusedError{
				Code: checkSplitBrain, Try: []string{r.Ahead.Restore},
				Detail: fmt.Sprintf("the cluster has already been recovered, and %s lacks the writes since then, which the backup store %s has up to %s. "+
					"If that cluster still runs, use it. Otherwise restore from the store. To recover without those writes, pass --override=%s",
					p.Survivor.Name, r.Store, timestamp(r.Ahead.Until), checkSplitBrain),
			}
		case r.isFollowed:
			return &cmderr.RefusedError{
				Code: checkSplitBrain, Try: []string{"tidalctl status  # on the host of a member that does not respond here"},
				Detail: fmt.Sprintf("a majority of the members is still running, because the backup store %s keeps receiving their log. "+
					"Repair the network between them and %s, or stop them. To split the cluster in two and give up their writes, pass --override=%s",
					r.Store, p.Survivor.Name, checkSplitBrain),
			}
		}
	}
	return nil
}

// isOutdated reports whether the survivor's own history goes on for longer in another store than the writes in r.Ahead do.
// If those are from a separate recovery, the operators have given that one up.
func (r storeReport) isOutdated(reports []storeReport) bool {
	return slices.ContainsFunc(reports, func(other storeReport) bool {
		return other.Store != r.Store && other.ownUntil.After(r.Ahead.Until)
	})
}

// quietStores returns the value of api.RecoverPlan.QuietStores.
func quietStores(reports []storeReport) map[string]time.Time {
	quiet := map[string]time.Time{}
	for _, r := range reports {
		if r.isFollowed {
			return nil // The operator has accepted that a majority is running.
		}
		if r.lastWrite != nil {
			quiet[r.Store] = *r.lastWrite
		}
	}
	return quiet
}

// decrypted returns store, which was opened at place without keys, in a form whose contents can be read.
func (r storeReader) decrypted(ctx context.Context, place string, store backup.Store) (backup.Store, error) {
	recipients, err := stores.RecipientsOf(ctx, store)
	if recipients == nil || err != nil {
		return store, err
	}

	noIdentity := &crypt.NoIdentityError{Recipients: recipients}
	if r.keys.Identity == "" {
		return nil, noIdentity
	}
	store, err = r.keys.OpenSource(r.f, place)
	if err == nil {
		_, err = stores.RecipientsOf(ctx, store) // This fails if the identity does not match.
	}
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", noIdentity, err)
	}
	return store, nil
}

// readErasures reads the erasure files first, so that a replay that fails or takes too long does not cost their deletions.
func (r storeReader) readErasures(ctx context.Context, store backup.Store, history string, report *storeReport) error {
	// Beyond its commit index, the survivor's log may have entries that a later leader replaced.
	scope := archive.Scope{History: history, Upto: r.survivor.CommitIndex, Clusters: []string{r.survivor.ClusterID}}

	stored, err := archive.ReadErasures(ctx, store, scope, nil)
	if err != nil {
		return err
	}
	report.users = stored.Users

	if stored.Unreplayed {
		stored, err = archive.ReadErasures(ctx, store, scope, local.Replay(r.f.Env, store))
		if err != nil {
			return err
		}
		report.users = stored.Users
	}

	report.KnownUntil = stored.Until
	for _, err := range stored.Unread {
		report.Unread = append(report.Unread, err.Error())
	}
	return nil
}

func (r storeReader) restoreCommand(place string, end archive.Plan) string {
	command := "tidalctl backup restore " + words.Quote(place+"@"+end.End().String())
	if r.keys.Identity != "" {
		command += " --identity " + words.Quote(r.keys.Identity)
	}
	return command
}

// historyName returns the name that a member's history has in backup stores.
func historyName(v api.RecoverView) (string, error) {
	cluster, err := ident.ParseClusterID(v.ClusterID)
	if err != nil {
		return "", err
	}
	history, err := ident.ParseHistory(v.History)
	return history.Name(cluster), err
}

// explainUnread says why a store was not read, and which flag or machine would read it.
func explainUnread(place string, err error) string {
	remedy := "make the plan on a machine that has this directory, or pass a mount or a copy of it with --store"
	if strings.Contains(place, "://") {
		remedy = "make the plan on a machine that has access to the bucket, or set AWS_PROFILE or AWS_ACCESS_KEY_ID"
	}

	_, needsIdentity := errors.AsType[*crypt.NoIdentityError](err)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "reading it timed out; pass a longer --timeout, or " + remedy
	case errors.Is(err, fs.ErrPermission):
		return err.Error() + "; make the plan with sudo on a member's host"
	case errors.Is(err, errOtherCluster):
		return err.Error() + "; pass this cluster's store with --store"
	case needsIdentity: // The error names the flag.
		return err.Error()
	}
	return fmt.Sprintf("%v; %s", err, remedy)
}
