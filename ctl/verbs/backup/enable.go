package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	notEnabled = "backups were not turned on"
	// agentsWithin is how long no agent may be serving a new policy before the command gives up.
	agentsWithin = 20 * time.Second
	// secretWithin is how long a new Kubernetes Secret may take to reach the agents. A kubelet syncs a pod every 60 to 90 seconds.
	secretWithin = 2 * time.Minute
	// restartWithin is how long the agents then take to restart with it.
	restartWithin = 30 * time.Second
	// previewOwnerWithin limits a dry run's attempt to read the store from this machine.
	previewOwnerWithin = backupagent.QuietFor + 5*time.Second
	// enablePoll is how often the command asks whether the first backup has been saved.
	enablePoll = 500 * time.Millisecond
)

type enableOptions struct {
	backupOptions
	policy policyFlags
}

func newBackupEnableCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup-jobs", "Whether backups are turned on: backup enable, backup disable.", backupJobs{})
	o := &enableOptions{backupOptions: backupOptions{f: f}}
	cmd := &cobra.Command{
		Use:   "enable STORE",
		Short: "Turn on continuous and nightly backups to a store",
		Long: `Turn on continuous and nightly backups to a directory or bucket, and wait for the first one.

The command stores a policy in the cluster. One of the backup agents, which run on every host
or as a Kubernetes workload, then follows the log, saves, verifies and prunes. If its host
fails, another agent that can open the store continues. The agents need an API key with the
backup role, and their own credentials for a bucket.

Run it again to change a setting; the others stay as they are. Run it with another store to
back up to both. The command creates a directory and makes the tidal user its owner: on this
host if you run it with sudo on a member's, and otherwise on one of the hosts over SSH. It
also restarts the agents whose /etc/tidal/backup.env has changed.

Exit 0: a backup was saved. 6: no agent can serve the store, and the policy is as before.`,
		Example:           "  tidalctl backup enable s3://backups/orders --keep-within 30d\n  sudo tidalctl backup enable /backups/orders",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteStore(f)),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args[0]) },
	}
	o.policy.addTo(cmd)
	kit.OverrideFlag(cmd, &o.Override, otherCluster)
	return f.WithPreview(o.addEncryption(cmd), o.preview)
}

// enablePlan is what "backup enable" is about to do.
type enablePlan struct {
	client *client.Client
	status api.Status
	before api.BackupPolicy // zero if the store has none
	change api.BackupPolicyChange
	host   *hostSetup // nil if the command changes no host
}

// plan runs every check that is possible without changing anything.
func (o *enableOptions) plan(ctx context.Context, store string) (p enablePlan, err error) {
	o.Store = store
	if _, err := stores.Parse(store); err != nil {
		return p, err
	}
	named, err := o.namedRecipients()
	if err != nil {
		return p, err
	}
	if _, err := o.policy.applyTo(api.BackupPolicy{}); err != nil {
		return p, err
	}

	p.client, err = o.f.Client(client.ReadTimeout)
	if err != nil {
		return p, err
	}
	p.status, _, err = kit.RequireLeader(ctx, p.client)
	if err != nil {
		return p, err
	}

	p.before, _ = p.status.BackupPolicies().Find(stores.Name(store))
	next, err := o.policy.applyTo(p.before)
	if err != nil {
		return p, err
	}
	next.Store = stores.Name(store)
	next.Enabled = true
	next.SetBy = api.SetByOperator
	next.Declarer = ""
	next.ClusterID = "" // This resumes a policy that was inherited from a backup.
	next.TakesOver = slices.Contains(o.Override, otherCluster)
	next.Recipients = recordedPolicy(p.status.BackupPolicies(), next.Store).Recipients
	if len(named) > 0 || o.NoEncryption {
		next.Recipients = named
	} else if refusal := checkNewPlaintext(p.status.BackupPolicies(), next); refusal != nil {
		// The store may be an encrypted copy that the cluster has never saved to.
		next.Recipients = readRecipients(ctx, store)
		if len(next.Recipients) == 0 {
			return p, refusal
		}
	}

	p.host, err = o.planHost(ctx, p.status)
	switch {
	case !next.IsDirectory():
	case p.host != nil:
		next.Host = p.host.member
	case !isRunning(p.status, next.Host): // Another agent may have to create the directory.
		next.Host = ""
	}

	p.change = api.BackupPolicyChange{BackupPolicy: next, NoEncryption: o.NoEncryption}
	p.change.SetsRetention = o.policy.given("keep") || o.policy.given("keep-within")
	return p, err
}

func isRunning(s api.Status, agent string) bool {
	return slices.ContainsFunc(s.BackupAgents(), func(a api.BackupOffer) bool { return a.Agent == agent })
}

func (o *enableOptions) preview(ctx context.Context, args []string) ([]api.Check, error) {
	p, err := o.plan(ctx, args[0])
	if err != nil {
		return nil, err
	}

	if err := o.previewOwner(ctx, p); err != nil {
		return nil, err
	}

	agents := kit.Passed("agents", "%s", "the agents would be started with their current settings")
	if p.host != nil && p.change.IsDirectory() {
		agents = kit.Passed("agents", "the directory would be prepared on %s's host", p.host.member)
	}
	if p.host == nil {
		names := kit.NamesOf(p.status.BackupAgents(), func(a api.BackupOffer) string { return a.Agent })
		names = slices.Compact(slices.Sorted(slices.Values(names))) // A restarted agent and a former leader repeat a name.
		agents = kit.Passed("agents", "backup agents are running on %s; they check the store only once it is enabled", strings.Join(names, ", "))
		if len(names) == 0 {
			agents = api.Check{Code: "agents", Detail: noAgents}
		}
	}
	return kit.WithEffect([]api.Check{agents}, agents.OK, "%s would get %s", p.change.Store, describePolicy(p.change.BackupPolicy)), nil
}

// previewOwner returns the refusal that the store's owner would cause. The agents may have access that this machine lacks,
// so a store that cannot be read here passes.
func (o *enableOptions) previewOwner(ctx context.Context, p enablePlan) error {
	if p.host != nil && p.change.IsDirectory() {
		return nil // Its host has checked the directory already.
	}

	ctx, cancel := context.WithTimeout(ctx, previewOwnerWithin)
	defer cancel()

	store, err := stores.Open(o.Store)
	if err != nil {
		return nil
	}
	if refused, ok := errors.AsType[*cmderr.RefusedError](o.sameCluster(ctx, store, p.status.ClusterID)); ok {
		return refused
	}
	return nil
}

const noAgents = "no backup agent is running; each needs an API key with the backup role"

func (o *enableOptions) run(ctx context.Context, store string) error {
	if err := o.f.MayChange(); err != nil {
		return ctl.Failed(notEnabled, err)
	}
	p, err := o.plan(ctx, store)
	if err != nil {
		return ctl.Failed(notEnabled, err)
	}

	jobs := backupJobs{Enabled: true, Store: p.change.Store, Units: []string{}}
	if p.host != nil {
		if err := p.host.apply(ctx, o.f); err != nil {
			return kit.Halfway(notEnabled, err, "some files on the hosts may have changed; it is safe to run the command again")
		}
		if p.host.hosts == nil {
			jobs.Units = []string{agentUnit}
		}
	}

	policy, err := p.client.SetBackupPolicy(ctx, p.change)
	if err != nil {
		return ctl.Failed(notEnabled, explainOldLeader(err))
	}

	ctx, cancel := o.f.Within(ctx, 0)
	defer cancel()
	served, err := awaitFirstBackup(ctx, p.client, policy, p.host.agents())
	if refused, ok := errors.AsType[*cmderr.RefusedError](err); ok {
		if refused.Code == storeUnserved {
			refused.Try = hostAdvice(policy, o.policy.arguments())
		}
		return o.withdraw(ctx, p, policy, refused)
	}
	if err != nil {
		return kit.Halfway("the first backup has not been saved yet", err, "backups are on, and the agents keep trying; see tidalctl status")
	}

	if o.NoEncryption && len(served.Policy.Recipients) > 0 {
		o.f.Note("the store stays encrypted, because --no-encryption applies only to an empty store")
	}

	jobs.Policy = &served.Policy
	jobs.Agent = served.Progress.Agent
	return o.f.Finish(jobsDocument(jobs))
}

// explainOldLeader says what it means that the leader lacks the route for policies.
func explainOldLeader(err error) error {
	if !client.HasCode(err, api.CodeNoRoute) {
		return err
	}
	return &cmderr.RefusedError{Code: "upgrade", Detail: "the leader runs a release without backup policies; upgrade the members first", Try: []string{"tidalctl upgrade status"}}
}

// withdraw puts back the policy that the store had before, because no agent can carry out the new one.
func (o *enableOptions) withdraw(ctx context.Context, p enablePlan, failed api.BackupPolicy, cause *cmderr.RefusedError) error {
	before := api.BackupPolicyChange{BackupPolicy: p.before, NoEncryption: len(p.before.Recipients) == 0}
	before.Store = failed.Store
	before.Version = failed.Version
	before.SetBy = cmp.Or(p.before.SetBy, api.SetBySave)
	before.TakesOver = false

	if _, err := p.client.SetBackupPolicy(ctx, before); err != nil {
		return kit.Halfway("the first backup has not been saved", errors.Join(cause, err), "backups are on, and the agents keep trying; see tidalctl status")
	}
	return &ctl.ActionError{What: notEnabled, Err: cause, Effect: api.EffectNone, State: "the store's policy is as it was before"}
}

// awaitFirstBackup waits until an agent has saved a backup under policy. It returns a *cmderr.RefusedError if none can.
// expected names the agents that may still be starting.
func awaitFirstBackup(ctx context.Context, c *client.Client, policy api.BackupPolicy, expected []string) (api.BackupStore, error) {
	end := waits.Begin(ctx, "an agent to save the first backup")
	defer end()

	began := time.Now()
	lastServed := began
	if policy.TakesOver { // The agents first confirm that the store's owner has stopped.
		lastServed = began.Add(backupagent.QuietFor)
	}

	for {
		s, _, err := c.Status(ctx)
		if err != nil && ctx.Err() != nil {
			return api.BackupStore{}, context.Cause(ctx)
		}

		all := s.BackupStores()
		var store api.BackupStore
		if i := slices.IndexFunc(all, func(b api.BackupStore) bool { return b.Policy.Store == policy.Store }); i >= 0 {
			store = all[i]
		}
		if store.Progress.SavedVersion >= policy.Version {
			return store, nil
		}

		isServed, failures := agentsOn(s.BackupAgents(), policy)
		expectsSecret := awaitsSecret(s.BackupAgents(), policy) && time.Since(began) < secretWithin
		switch {
		case isServed:
			lastServed = time.Now()
		case expectsSecret:
			lastServed = time.Now().Add(restartWithin)
		}

		// An agent that fails keeps trying, so it is the failure of all of them that ends the wait.
		isStarting := slices.ContainsFunc(expected, func(agent string) bool { return !isRunning(s, agent) })
		allFailed := !expectsSecret && !isStarting && len(failures) > 0 && len(failures) == len(s.BackupAgents())
		if allFailed || err == nil && time.Since(lastServed) > agentsWithin {
			return store, unserved(policy, failures, backupagent.OtherOwner(s, policy) != "")
		}
		if err := client.Sleep(ctx, enablePoll); err != nil {
			return store, err
		}
	}
}

// agentsOn reports whether an agent holds the lease for policy, and returns the failures of those that cannot serve it.
func agentsOn(agents []api.BackupOffer, policy api.BackupPolicy) (isServed bool, failures []string) {
	for _, a := range agents {
		for _, s := range a.Stores {
			if s.Store != policy.Store || s.Version < policy.Version {
				continue
			}

			isServed = isServed || s.Serving
			if s.Failure != "" {
				failures = append(failures, a.Agent+": "+s.Failure)
			}
		}
	}
	return isServed, failures
}

// awaitsSecret reports whether an agent cannot serve policy because its pod has not received its Kubernetes Secret.
func awaitsSecret(agents []api.BackupOffer, policy api.BackupPolicy) bool {
	return slices.ContainsFunc(agents, func(a api.BackupOffer) bool {
		return slices.ContainsFunc(a.Stores, func(s api.StoreOffer) bool { return s.Store == policy.Store && s.AwaitsSecret })
	})
}

// storeUnserved is the refusal's code if agents are running, but none can serve the store.
const storeUnserved = "store"

// unserved returns the refusal for a policy that no agent has served. hasOtherOwner is whether one of the agents' failures
// is that the store belongs to another cluster.
func unserved(policy api.BackupPolicy, failures []string, hasOtherOwner bool) error {
	if len(failures) == 0 {
		return &cmderr.RefusedError{Code: "agents", Detail: noAgents, Try: []string{
			"tidalctl keys issue backup --roles backup",
			"sudo journalctl --unit " + agentUnit + "  # on a member's host",
			"kubectl -n tidal logs deployment/tidal-backup  # on Kubernetes",
			"tidalctl backup agent  # anywhere else, as a service",
		}}
	}

	detail := "no agent can serve the store: " + strings.Join(failures, "; ")
	if hasOtherOwner {
		return &cmderr.RefusedError{Code: otherCluster, Detail: detail, Try: ownerAdvice(policy.Store)}
	}
	return &cmderr.RefusedError{Code: storeUnserved, Detail: detail}
}

// backupJobs is the output of "backup enable" and "backup disable".
type backupJobs struct {
	Enabled bool     `json:"enabled"`
	Store   string   `json:"store,omitempty"`
	Units   []string `json:"units"` // the systemd units that were started on this host

	// Policy and Agent are set by "backup enable".
	Policy *api.BackupPolicy `json:"policy,omitempty"`
	Agent  string            `json:"agent,omitempty"` // the agent that has saved the backup
}

func jobsDocument(j backupJobs) output.Document {
	return output.Document{Kind: "backup-jobs", Value: j, Names: j.Units, View: func(bool) output.View {
		switch {
		case j.Policy != nil:
			notes := []string{describePolicy(*j.Policy), "served by " + j.Agent}
			if j.Policy.IsDirectory() {
				notes[1] += "; another host can take over only if it shares this directory"
			}
			return output.View{Headline: fmt.Sprintf("backups are on, and %s has a new backup", j.Store), Notes: notes}
		case j.Store != "":
			return output.View{Headline: "backups to " + j.Store + " are off"}
		}
		return output.View{Headline: "backups are off", Notes: []string{"if you run backup save or follow from a job of your own, stop that too"}}
	}}
}
