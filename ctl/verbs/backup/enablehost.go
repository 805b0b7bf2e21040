package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/hoststep"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// hostSetup is what "backup enable" does on the members' hosts: it prepares a directory on one of them, and restarts the
// agents that lack their current settings.
type hostSetup struct {
	member  string // the member on whose host the directory is prepared; empty for a bucket that is enabled over SSH
	request hoststep.StoreRequest

	// hosts is nil if the command runs on a member's host, and changes only that.
	hosts   *ssh.Runner
	members []bundle.Member
}

// planHost returns the setup for the cluster in s, or nil if none is needed or possible.
func (o *enableOptions) planHost(ctx context.Context, s api.Status) (*hostSetup, error) {
	store, err := stores.Parse(o.Store)
	if err != nil {
		return nil, err
	}

	record, _ := s.BackupRecord()
	h := &hostSetup{request: hoststep.StoreRequest{
		ClusterID: s.ClusterID, Dir: store.Dir, Former: record.Store, TakesOver: slices.Contains(o.Override, otherCluster),
	}}

	manifest, err := bundle.Installed(hostDir)
	if err != nil || os.Geteuid() != 0 || !systemd.Runs() || !o.isOwnCluster(ctx, s) {
		return o.planOverSSH(ctx, s, h)
	}
	h.member = manifest.Member.Name

	installed, err := bundle.InUse(hostDir)
	if err != nil {
		return nil, err
	}
	if bundle.BackupKey(installed.Files[bundle.APIKeys]) == "" && len(s.BackupAgents()) == 0 {
		return nil, errNoBackupKey()
	}

	_, warnings, err := checkDirectory(ctx, h.request)
	for _, warning := range warnings {
		o.f.Note(warning)
	}
	if isInMemory(store.Dir) {
		o.f.Note("warning: " + store.Dir + " is in memory, so its backups are lost when this host restarts")
	}
	return h, err
}

func errNoBackupKey() error {
	return &cmderr.RefusedError{
		Code:   "key",
		Detail: "the cluster has no key that has the backup role without the write and operate roles; add one and run the command again",
		Try:    []string{ctl.Elsewhere("tidalctl keys issue backup --roles backup", "you ran init")},
	}
}

// isOwnCluster reports whether this host's member belongs to the cluster in s.
func (o *enableOptions) isOwnCluster(ctx context.Context, s api.Status) bool {
	c, err := o.f.AtHost(hostDir).Client(client.ReadTimeout)
	if err != nil {
		return false
	}
	own, _, err := c.Status(ctx)
	return err == nil && own.ClusterID == s.ClusterID
}

// planOverSSH completes h for the hosts in the context's cluster directory. It returns nil if there are none that respond,
// because the agents may be able to serve the store anyway.
func (o *enableOptions) planOverSSH(ctx context.Context, s api.Status, h *hostSetup) (*hostSetup, error) {
	d, err := o.f.Dirs().Open("")
	if err != nil {
		return nil, nil
	}
	if bundle.BackupKey(d.Written(bundle.APIKeys)) == "" && len(s.BackupAgents()) == 0 {
		return nil, errNoBackupKey()
	}

	policy, _ := s.BackupPolicies().Find(stores.Name(o.Store))
	isServed := len(backupagent.Able(s, policy)) > 0
	if isServed && policy.IsDirectory() {
		return nil, nil
	}

	runner, err := o.f.Hosts().Runner(d)
	if err != nil {
		return nil, err
	}
	h.hosts = runner
	h.members = slices.DeleteFunc(slices.Clone(d.Members), func(m bundle.Member) bool {
		return !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == m.Name && r.Role != api.RoleRemoved })
	})
	if h.request.Dir == "" {
		return h, nil
	}

	look := h.request
	look.DryRun = true
	h.member, err = chooseHost(h.onEach(ctx, o.f, look), policy.Host)
	if h.member == "" {
		return nil, err
	}
	h.members = slices.DeleteFunc(h.members, func(m bundle.Member) bool { return m.Name != h.member })
	return h, nil
}

// hostReport is what one member's host has found at a directory.
type hostReport struct {
	member string
	hoststep.StoreReport
}

// chooseHost returns the member on whose host a directory is to be prepared, or "" if no host has responded. former is the
// member that had it before, if any. If the best host refuses, so does chooseHost: its directory is the one that the
// operator means, and another host would start a second store with the same path.
func chooseHost(reports []hostReport, former string) (string, error) {
	if len(reports) == 0 {
		return "", nil
	}

	rank := func(r hostReport) int {
		switch {
		case r.HasBackups && r.member == former:
			return 5
		case r.HasBackups:
			return 4
		case r.Exists && r.Refusal == "":
			return 3
		case r.Refusal != "":
			return 2
		case r.member == former:
			return 1
		}
		return 0
	}
	best := slices.MaxFunc(reports, func(a, b hostReport) int { return cmp.Compare(rank(a), rank(b)) })
	if best.Refusal != "" {
		return "", &cmderr.RefusedError{Code: "store", Detail: best.member + ": " + best.Refusal}
	}
	return best.member, nil
}

// onEach sends request to the hosts, and returns the reports of those that respond. It warns of the others.
func (h *hostSetup) onEach(ctx context.Context, f *kit.Factory, request hoststep.StoreRequest) (reports []hostReport) {
	responses := make([]hoststep.StoreReport, len(h.members))
	errs := make([]error, len(h.members))
	h.hosts.Each(h.members, func(i int, m bundle.Member) {
		responses[i], errs[i] = hoststep.Call[hoststep.StoreReport](ctx, h.hosts, m, hoststep.Backups, request)
	})

	for i, m := range h.members {
		if errs[i] != nil {
			f.Note(fmt.Sprintf("warning: %s's host was not prepared for backups: %v", m.Name, errs[i]))
			continue
		}

		for _, warning := range responses[i].Warnings {
			f.Note(warning + " (on " + m.Name + ")")
		}
		reports = append(reports, hostReport{m.Name, responses[i]})
	}
	return reports
}

func (h *hostSetup) apply(ctx context.Context, f *kit.Factory) error {
	if h.hosts != nil {
		_, err := chooseHost(h.onEach(ctx, f, h.request), "")
		return err
	}

	warnings, err := setUpAgent(ctx, h.request.Dir)
	for _, warning := range warnings {
		f.Note(warning)
	}
	return err
}

// agents returns the names of the agents that h starts. h may be nil.
func (h *hostSetup) agents() []string {
	switch {
	case h == nil:
		return nil
	case h.member != "":
		return []string{h.member}
	}
	return kit.NamesOf(h.members, func(m bundle.Member) string { return m.Name })
}

// hostAdvice returns the commands that make up for a setup that the operator's machine could not do. The policy p has been
// withdrawn, so they repeat its recipients and the other flags.
func hostAdvice(p api.BackupPolicy, flags []string) []string {
	if p.IsDirectory() {
		command := slices.Concat([]string{"sudo tidalctl backup enable", words.Quote(p.Store)}, flags)
		for _, recipient := range p.Recipients {
			command = append(command, "--recipient="+words.Quote(recipient))
		}
		if p.TakesOver {
			command = append(command, "--override="+otherCluster)
		}
		return []string{strings.Join(command, " ") + "  # on a member's host, if the tidal user cannot create or write the directory"}
	}
	return []string{"sudo systemctl restart tidal-backup  # on each host, after adding credentials to " + hostDir + "/" + bundle.AgentOwnEnvFile}
}

// HostStep returns the handler of the step hoststep.Backups.
func HostStep() hoststep.Handler { return hoststep.Handle(prepareForBackups) }

func prepareForBackups(ctx context.Context, request hoststep.StoreRequest) (hoststep.StoreReport, error) {
	if !systemd.Runs() || os.Geteuid() != 0 {
		return hoststep.StoreReport{}, errors.New("that needs systemd and root")
	}

	report, warnings, err := checkDirectory(ctx, request)
	switch {
	case err != nil:
		report.Refusal = err.Error()
	case isInMemory(request.Dir):
		report.Refusal = request.Dir + " is in memory, so a restart would lose its backups"
	}

	isLeftAlone := request.OnlyIfEmpty && report.HasBackups
	if request.DryRun || isLeftAlone || report.Refusal != "" {
		return report, nil
	}

	agentWarnings, err := setUpAgent(ctx, request.Dir)
	report.Warnings = slices.Concat(warnings, agentWarnings)
	return report, err
}

// setUpAgent gives dir, unless that is empty, to the agent's user, and ensures that the agent runs with its current files.
func setUpAgent(ctx context.Context, dir string) (warnings []string, _ error) {
	unit, err := systemd.Show(ctx, agentUnit)
	if err != nil {
		return nil, err
	}
	user, group, err := unit.IDs()
	if err != nil {
		return nil, err
	}

	if dir != "" {
		// A network share may deny root but allow the service user, so only warn. The first backup is the real test.
		if err := giveStore(dir, user, group); err != nil {
			warnings = append(warnings, fmt.Sprintf("warning: root cannot change the store's owner to %s (uid %d): %v", unit.User, user, err))
		}
	}

	if _, err := bundle.WriteAgentFiles(hostDir, group); err != nil && !errors.Is(err, os.ErrNotExist) {
		return warnings, err
	}

	// A needless restart would interrupt a backup to another store.
	if unit.PID != 0 && hasCurrentSettings(unit) {
		return warnings, nil
	}
	return warnings, systemd.Do(ctx, agentUnit, "restart")
}

// hasCurrentSettings reports whether unit was started after the last change to its environment files.
func hasCurrentSettings(unit systemd.Unit) bool {
	started, isKnown := unit.StartedAt()
	return isKnown && !slices.ContainsFunc(unit.EnvironmentFiles, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.ModTime().After(started)
	})
}

func isInMemory(dir string) bool {
	return dir != "" && place.ReadMounts().InMemory(place.RealPath(dir))
}

// checkDirectory rejects a directory that the agent cannot use, or that is not safe to give to its user. The report is
// valid even then.
func checkDirectory(ctx context.Context, request hoststep.StoreRequest) (report hoststep.StoreReport, warnings []string, _ error) {
	dir := request.Dir
	if dir == "" {
		return report, nil, nil
	}
	if !filepath.IsAbs(dir) {
		return report, nil, kit.BadArgument("the store " + dir + " is not an absolute path")
	}
	if hidden := hiddenFromAgent(place.RealPath(dir)); hidden != "" {
		return report, nil, kit.BadArgument("the store is " + dir + ", and the backup agent cannot use " + hidden + "; choose a directory such as /backups/orders")
	}

	var catalog backup.Catalog
	store, err := stores.Open(dir)
	if err == nil {
		catalog, _ = backup.Scan(ctx, store) // If root cannot read the store, it cannot chown it either.
	}
	all := catalog.All()
	report = hoststep.StoreReport{Exists: onDisk(dir), HasBackups: len(all) > 0}

	if foreign := foreignEntry(dir); foreign != "" && len(all) == 0 {
		return report, nil, kit.BadArgument(fmt.Sprintf("%s contains %s but no backup, and its owner would be changed; choose an empty directory or an existing store", dir, foreign))
	}

	hasOtherOwner := len(all) > 0 && all[0].ClusterID != request.ClusterID
	if hasOtherOwner && request.TakesOver {
		if err := confirmStopped(ctx, new(backupagent.OwnerWatch), store, dir, all[0].ClusterID); err != nil {
			return report, nil, err
		}
	}
	if hasOtherOwner && !request.TakesOver {
		return report, nil, &cmderr.RefusedError{
			Code:   otherCluster,
			Detail: fmt.Sprintf("the newest backup in %s is from cluster %s, but this is cluster %s; if this cluster replaces it, pass --override=%s; a staging copy needs a store of its own", dir, all[0].ClusterID, request.ClusterID, otherCluster),
		}
	}

	destination, err := stores.Locate(dir)
	if err != nil {
		return report, nil, err
	}
	warnings, err = destination.Check(request.Former)
	return report, warnings, err
}
