package backup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	agentStopped = "the backup agent is not running"
	// envStore stands in for --store, because a systemd unit cannot leave out a flag whose value is empty.
	envStore = "BACKUP_STORE"
	// reconnectEvery is how often an agent rereads its settings, and looks for new members.
	reconnectEvery = 10 * time.Second
	// keyReloadWithin is how long the members take to load a key that was installed together with the agent's.
	keyReloadWithin = 7 * time.Second
)

// agentOptions is one run of "backup agent". Store and Keys describe only the policy that it declares.
type agentOptions struct {
	backupOptions
	name        string
	metricsAddr string
	policy      policyFlags
	noStore     bool
	pod         podOptions

	point recoveryPoint

	mu        sync.Mutex
	client    *client.Client
	connected time.Time
}

func newBackupAgentCmd(f *kit.Factory) *cobra.Command {
	o := &agentOptions{backupOptions: backupOptions{f: f}}
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Carry out the cluster's backup policies, as a service",
		Long: `Carry out the policies that "backup enable" has stored in the cluster. The package runs this
on every member's host as tidal-backup.service, and the chart runs it as a Deployment.

For each store that it can open, the agent asks the cluster for a lease. While it has one, it
follows the log, saves, verifies and prunes. If it fails, another agent takes over within a
minute. It runs until you stop it, and needs an API key with the backup role.

With --store, the agent also turns on backups to that store, as the other flags describe. The
policy follows those flags until an operator runs "backup enable" or "backup disable" for it.
With --no-store, the agent turns off the policy that its earlier flags have set.`,
		Example:     "  tidalctl backup agent\n  tidalctl backup agent --store s3://backups/orders --keep-within 30d",
		Annotations: ctl.ImpactChange.Annotation(),
		Args:        cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.run(cmd.Context()); err != nil {
				return ctl.Failed(agentStopped, err)
			}
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.name, "name", "", "the agent's `name` in the status; defaults to the local member's name, or else the host name")
	flags.StringVar(&o.Store, "store", "", "turn on backups to this `store`; the default is $"+envStore)
	flags.BoolVar(&o.noStore, "no-store", false, "turn off the backups that an agent with this name has turned on with --store")
	flags.StringVar(&o.metricsAddr, "metrics-addr", "", "serve the recovery point to Prometheus at this `address`, such as :9510")
	kit.FlagFiles(cmd, "store")
	o.policy.addTo(cmd)
	o.pod.addTo(cmd)
	return f.WithPreview(o.Keys.AddRecipients(cmd), o.preview)
}

// prepare checks the flags, and returns the policy that they declare, or nil.
func (o *agentOptions) prepare() (*api.BackupPolicy, error) {
	if err := checkMetricsAddr(o.metricsAddr, "agent"); err != nil {
		return nil, err
	}
	if o.noStore && o.Store != "" {
		return nil, kit.BadArgument("--no-store cannot be combined with --store")
	}
	if err := o.pod.load(); err != nil {
		return nil, err
	}
	if o.name == "" {
		o.name = defaultAgentName()
	}

	o.Store = cmp.Or(o.Store, o.f.Env(envStore))
	if o.Store == "" || o.noStore {
		return nil, nil
	}

	if _, err := stores.Parse(o.Store); err != nil {
		return nil, err
	}
	policy, err := o.policy.applyTo(api.BackupPolicy{Store: stores.Name(o.Store), Enabled: true, SetBy: api.SetByAgent, Declarer: o.name})
	if err != nil {
		return nil, err
	}
	if policy.IsDirectory() {
		policy.Host = o.name
	}

	policy.Recipients, err = o.namedRecipients()
	return &policy, err
}

func defaultAgentName() string {
	if manifest, err := bundle.Installed(hostDir); err == nil {
		return manifest.Member.Name
	}
	if name, err := os.Hostname(); err == nil {
		return name
	}
	return "agent"
}

func (o *agentOptions) preview(ctx context.Context, _ []string) ([]api.Check, error) {
	declared, err := o.prepare()
	if err != nil {
		return nil, err
	}
	c, err := o.f.Connect()
	if err != nil {
		return nil, err
	}
	s, leader, err := kit.RequireLeader(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := c.MaySnapshot(ctx); err != nil {
		return nil, err
	}

	all := s.BackupStores()
	if declared != nil {
		if _, known := s.BackupPolicies().Find(declared.Store); !known {
			all = append(all, api.BackupStore{Policy: *declared})
		}
	}

	checks := []api.Check{leader}
	for _, store := range all {
		check := kit.Passed("store", "this host can serve %s", store.Policy.Store)
		if _, err := o.check(ctx, store); err != nil {
			check = api.Check{Code: "store", Detail: fmt.Sprintf("this host cannot serve %s: %v", store.Policy.Store, err)}
		}
		checks = append(checks, check)
	}
	return kit.WithEffect(checks, kit.AllPass(checks), "the agent %s would serve the stores whose leases it gets, until it is stopped", o.name), nil
}

func (o *agentOptions) run(ctx context.Context) error {
	declared, err := o.prepare()
	if err != nil {
		return err
	}
	if err := o.f.MayChange(); err != nil {
		return err
	}

	ctx, cancel := o.f.Within(ctx, 0)
	defer cancel()

	if o.metricsAddr != "" {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", o.metricsAddr)
		if err != nil {
			return fmt.Errorf("--metrics-addr: %w", err)
		}
		defer o.point.serve(l)()
	}

	// A member that lacks the key would report a security event.
	if info, err := os.Stat(agentKeyFile); err == nil && o.f.Env(contexts.EnvTokenFile) == agentKeyFile {
		beat.Sleep(ctx, min(keyReloadWithin-time.Since(info.ModTime()), keyReloadWithin))
	}

	ctx, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() {
		if o.pod.secretDir != "" && o.pod.awaitNewSecret(ctx) {
			o.log("the Secret has changed; exiting to restart with its new variables")
			stop()
		}
	})

	var refused refusedOffer
	cluster := func(ctx context.Context) (backupagent.Cluster, error) {
		c, err := o.connect(ctx)
		return upgradingCluster{leaseClient: c, refused: &refused}, err
	}

	backupagent.Run(client.WithBackupReports(ctx), backupagent.Options{
		Name: o.name, Declared: declared, Withdraws: o.noStore, Check: o.check, Serve: o.serve, Seen: o.export, Log: o.log,
		Cluster: cluster,
	})
	return nil
}

// connect returns a client for the cluster. It makes a new one now and then, because an agent outlives its endpoints,
// and starts before the cluster has a key for it.
func (o *agentOptions) connect(ctx context.Context) (*client.Client, error) {
	o.mu.Lock()
	known := o.client
	isFresh := time.Since(o.connected) < reconnectEvery
	o.mu.Unlock()
	if isFresh {
		return known, nil
	}

	configured, err := o.f.Client(client.ReadTimeout)
	if err != nil {
		return nil, err
	}
	if known == nil {
		known = configured
	}

	lookup, cancel := context.WithTimeout(ctx, client.EndpointTimeout)
	defer cancel()
	known = known.WithCurrentMembers(lookup, configured)

	o.mu.Lock()
	defer o.mu.Unlock()
	o.client = known
	o.connected = time.Now()
	return known, nil
}

// export publishes the oldest recovery point among the followed stores, so that the metric is the same on every host.
func (o *agentOptions) export(all []api.BackupStore) {
	var oldest time.Time
	found := false
	for _, s := range all {
		if until := s.Progress.LogUntil; s.Policy.Follow && !s.Paused && (!found || until.Before(oldest)) {
			oldest = until
			found = true
		}
	}
	o.point.set(oldest)
}

func (o *agentOptions) log(line string) { o.note(time.Now().UTC().Format(time.RFC3339) + " " + line) }
