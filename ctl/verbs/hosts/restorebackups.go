package hosts

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/hoststep"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// declareWithin is how long the agents need to declare a policy that the restored backup lacks.
	declareWithin = 3 * api.BackupOfferEvery
	// resumeWithin is how long they need to confirm that the replaced cluster has stopped writing, with a retry to spare.
	resumeWithin = time.Minute
	resumePoll   = 500 * time.Millisecond
)

// resumedStore is what has become of one backup policy in a restored cluster.
type resumedStore struct {
	store   string
	paused  bool
	isTaken bool   // an agent has the lease, or is about to get it
	agent   string // the agent that has saved the new cluster's first backup, if any has
	failure string // why that has not happened, if an agent has said so

	isForeign bool // the store's owner has not run on these hosts, so no agent will resume it
}

// awaitBackups waits until the agents have saved the restored cluster's first backups, or have had time to begin. The
// result is nil if the cluster has not responded.
func (o *restoreOptions) awaitBackups(ctx context.Context, r *restoration.Restore, j *job.Job) (stores []resumedStore) {
	c, err := o.f.Connect()
	if err != nil {
		return nil
	}

	hasAgents := bundle.BackupKey(j.Dir.Written(bundle.APIKeys)) != ""
	isAnnounced := false
	for began := time.Now(); ; {
		s, _, err := c.Status(ctx)
		isCurrent := err == nil && s.ClusterID == r.ClusterID
		if isCurrent {
			stores = resumedStores(s)
		}

		mayResume := isCurrent && len(s.ReplacedClusters()) > 0
		if mayResume && len(stores) > 0 && !isAnnounced {
			isAnnounced = true
			o.f.Note("the cluster is serving; waiting for the backup agents, which resume by saving its first backup")
			recreateDirectories(ctx, j.Runner, r.Members, s)
		}

		waited := time.Since(began)
		isOverdue := r.Timeout > 0 && waited > r.Timeout
		isDone := isCurrent && !hasAgents || isSettled(stores, mayResume || !isCurrent, waited)
		if isDone || isOverdue || client.Sleep(ctx, resumePoll) != nil {
			return stores
		}
	}
}

// isSettled reports whether waiting any longer would not change the outcome for stores.
func isSettled(stores []resumedStore, mayResume bool, waited time.Duration) bool {
	if len(stores) == 0 {
		return waited > declareWithin
	}

	return !slices.ContainsFunc(stores, func(s resumedStore) bool {
		switch {
		case s.agent != "", s.paused && (!mayResume || s.isForeign):
			return false
		case s.isTaken && s.failure == "":
			return true // The first backup is being saved.
		}
		return waited < resumeWithin
	})
}

func resumedStores(s api.Status) []resumedStore {
	stores := []resumedStore{}
	for _, b := range s.BackupStores() {
		store := resumedStore{store: b.Policy.Store, paused: b.Paused, failure: b.Progress.Failure}
		store.isTaken = len(backupagent.Able(s, b.Policy)) > 0
		if !b.Paused && !b.Progress.SavedAt.IsZero() {
			store.agent = b.Progress.Agent
		}

		if failures := backupagent.Failures(s, b.Policy); !store.isTaken && len(failures) > 0 {
			agent := slices.Min(slices.Collect(maps.Keys(failures)))
			if failures[b.Policy.Host] != "" { // The other hosts may only lack the directory.
				agent = b.Policy.Host
			}
			store.failure = agent + ": " + failures[agent]

			owner := cmp.Or(backupagent.OtherOwner(s, b.Policy), b.Policy.ClusterID)
			store.isForeign = !slices.Contains(s.ReplacedClusters(), owner)
		}
		stores = append(stores, store)
	}
	return stores
}

// recreateDirectories creates the replaced cluster's backup directories if they have been lost, which an agent lacks the
// permission to do. If that fails, the agent reports the missing directory.
func recreateDirectories(ctx context.Context, hosts *ssh.Runner, members []bundle.Member, s api.Status) {
	for _, b := range s.BackupStores() {
		p := b.Policy
		i := slices.IndexFunc(members, func(m bundle.Member) bool { return m.Name == p.Host })
		isOurs := !b.Paused || slices.Contains(s.ReplacedClusters(), p.ClusterID)
		if p.IsDirectory() && isOurs && i >= 0 {
			request := hoststep.StoreRequest{ClusterID: s.ClusterID, Dir: p.Store, OnlyIfEmpty: true}
			_, _ = hoststep.Call[hoststep.StoreReport](ctx, hosts, members[i], hoststep.Backups, request)
		}
	}
}

// backupNotes says for each of stores whether backups have resumed, and otherwise how to resume them.
func backupNotes(r *restoration.Restore, stores []resumedStore) (notes []string) {
	enable := func(store string) string {
		return "  tidalctl backup enable " + words.Quote(store) + " --override=other_cluster"
	}

	if stores == nil {
		return []string{"check whether backups have resumed: tidalctl status"}
	}
	if len(stores) == 0 {
		command := enable(r.Plan.Store)
		if len(r.Identity) > 0 { // A policy that names no recipients would trust whatever the store lists.
			command += " --recipients-file FILE"
		}
		return []string{
			"backups are off",
			"a copy, such as staging, needs a store of its own, and must never take over the original's",
			"if this cluster replaces the original, run:", command,
		}
	}

	for _, s := range stores {
		switch {
		case s.agent != "":
			notes = append(notes, "backups have resumed in "+s.store)
		case s.paused && !s.isTaken:
			why := cmp.Or(s.failure, "the store belongs to the cluster that saved the backup")
			notes = append(notes, "backups to "+s.store+" are paused ("+why+")",
				"in a copy, such as staging, run:", "  tidalctl backup disable --store "+words.Quote(s.store),
				"if this cluster replaces the original, run:", enable(s.store))
		default:
			notes = append(notes, s.store+" has no backup of this cluster yet ("+cmp.Or(s.failure, "no agent has saved one")+"); see tidalctl status")
		}
	}
	return notes
}
