package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// hostSetup is what "backup enable" does on a member's host: it prepares a directory, and starts the agent.
type hostSetup struct {
	member      string
	dir         string // empty for a bucket
	user, group int
	key         string
	settings    string // the contents of settingsFile
}

// planHost returns the setup of this host, or nil unless the command runs as root on a host of the cluster in s.
func (o *enableOptions) planHost(ctx context.Context, s api.Status) (*hostSetup, error) {
	manifest, err := bundle.Installed(hostDir)
	if err != nil || os.Geteuid() != 0 || !systemd.Runs() || !o.isOwnCluster(ctx, s) {
		return nil, nil
	}

	h := &hostSetup{member: manifest.Member.Name}
	h.user, h.group, err = serviceAccount()
	if err != nil {
		return nil, err
	}

	topology, err := os.ReadFile(filepath.Join(hostDir, bundle.Settings))
	if err != nil {
		return nil, err
	}
	_, h.key, err = readBackupKey(topology)
	if err != nil {
		return nil, err
	}

	record, _ := s.BackupRecord()
	destination, err := stores.CheckDestination(o.f, o.Store, func() api.BackupDirectory { return record.Store })
	if err != nil {
		return nil, err
	}
	h.dir = destination.Dir
	if err := o.checkDirectory(ctx, h.dir, s.ClusterID); err != nil {
		return nil, err
	}

	former, err := os.ReadFile(settingsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	endpoints := endpointsOf(s, bundle.LayoutOf(topology)[bundle.Certificate] != "")
	h.settings = systemd.WithVariables(string(former), connectionVariables(topology, endpoints))
	return h, nil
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

// serviceAccount returns the uid and gid of the user that the agent runs as.
func serviceAccount() (uid, gid int, err error) {
	account, err := user.Lookup(serviceUser)
	if err != nil {
		return 0, 0, err
	}
	uid, badUser := strconv.Atoi(account.Uid)
	gid, badGroup := strconv.Atoi(account.Gid)
	return uid, gid, errors.Join(badUser, badGroup)
}

func (h *hostSetup) apply(ctx context.Context, f *kit.Factory) error {
	if h.dir != "" {
		// A network share may deny root but allow the service user, so only warn. The first backup is the real test.
		if err := giveStore(h.dir, h.user, h.group); err != nil {
			f.Note(fmt.Sprintf("warning: root cannot change the store's owner to %s (uid %d): %v", serviceUser, h.user, err))
		}
	}

	if err := bundle.WriteFile(keyFile, []byte(h.key+"\n"), 0o640, h.group); err != nil {
		return err
	}
	if err := bundle.WriteFile(settingsFile, []byte(h.settings), 0o600, bundle.NoGroup); err != nil {
		return err
	}

	// Restart rather than start, because a running agent lacks any bucket credentials that were added since.
	if err := systemd.Do(ctx, agentUnit, "enable"); err != nil {
		return err
	}
	return systemd.Do(ctx, agentUnit, "restart")
}

// readBackupKey picks a key for the backup jobs from the local member's API key file.
func readBackupKey(topology []byte) (name, secret string, err error) {
	file := inHostDir(cmp.Or(bundle.LayoutOf(topology)[bundle.APIKeys], bundle.APIKeys))
	text, err := keyfile.Read(file, keyfile.MaxBytes)
	if err != nil {
		return "", "", err
	}

	name, secret = chooseBackupKey(text)
	if secret == "" {
		return "", "", &cmderr.RefusedError{
			Code:   "key",
			Detail: file + " has no key that has the backup role without the write and operate roles; add one to the cluster and run the command again",
			Try:    []string{ctl.Elsewhere("tidalctl keys issue backup --roles backup", "you ran init")},
		}
	}
	return name, secret, nil
}

// chooseBackupKey returns a key that has the backup role but cannot change the cluster. During a rotation it
// returns the new secret. secret is empty if there is no such key.
func chooseBackupKey(keys []byte) (name, secret string) {
	for _, line := range keyfile.Lines(keys) {
		fields := strings.Fields(line)
		if len(fields) != 3 {
			continue
		}

		roles := strings.Split(fields[1], ",")
		changes := slices.Contains(roles, string(auth.Write)) || slices.Contains(roles, string(auth.Operate))
		plain, suffix := auth.CutKeySuffix(fields[0])
		if changes || !slices.Contains(roles, string(auth.Backup)) || suffix == auth.OldSuffix {
			continue
		}

		succeeds := plain == name && suffix == auth.NextSuffix
		preferred := plain == "backup" && name != "backup"
		if secret == "" || succeeds || preferred {
			name = plain
			secret = fields[2]
		}
	}
	return name, secret
}

// checkDirectory rejects a directory that the units cannot use, or that is not safe to chown to the service
// user. dir is empty for a bucket.
func (o *enableOptions) checkDirectory(ctx context.Context, dir, cluster string) error {
	if dir == "" {
		return nil
	}
	if strings.ContainsFunc(dir, func(c rune) bool { return unicode.IsControl(c) || c == '"' || c == '\\' }) {
		return kit.BadArgument(fmt.Sprintf("the store is %q; a path in a systemd unit cannot contain a quotation mark, backslash or control character", dir))
	}
	if hidden := hiddenFromUnits(place.RealPath(dir)); hidden != "" {
		return kit.BadArgument("the store is " + dir + ", and the backup units cannot use " + hidden + "; choose a directory such as /backups/orders")
	}

	if place.ReadMounts().InMemory(place.RealPath(dir)) {
		o.f.Note("warning: " + dir + " is in memory, so its backups are lost when this host restarts")
	}

	var catalog backup.Catalog
	if store, err := stores.Open(dir); err == nil {
		catalog, _ = backup.Scan(ctx, store) // If root cannot read the store, it cannot chown it either.
	}
	all := catalog.All()
	if foreign := foreignEntry(dir); foreign != "" && len(all) == 0 {
		return kit.BadArgument(fmt.Sprintf("%s contains %s but no backup, and its owner would be changed to %s; choose an empty directory or an existing store", dir, foreign, serviceUser))
	}

	if len(all) > 0 && all[0].ClusterID != cluster && !slices.Contains(o.Override, otherCluster) {
		return &cmderr.RefusedError{
			Code:   otherCluster,
			Detail: fmt.Sprintf("the newest backup in %s is from cluster %s, but this is cluster %s; if this cluster replaces it, pass --override=%s", dir, all[0].ClusterID, cluster, otherCluster),
		}
	}
	return nil
}

// endpointsOf returns every member's URL, so that backups continue while the local member is down.
func endpointsOf(s api.Status, secure bool) (endpoints []string) {
	scheme := "http://"
	if secure {
		scheme = "https://"
	}

	for _, r := range s.Regions {
		switch {
		case r.Role == api.RoleRemoved || r.HTTPAddr == "":
		case strings.Contains(r.HTTPAddr, "://"):
			endpoints = append(endpoints, r.HTTPAddr)
		default:
			endpoints = append(endpoints, scheme+r.HTTPAddr)
		}
	}
	return endpoints
}

// connectionVariables returns the environment variables that the units need to connect to the cluster. The
// TLS variables point to the member's own files, so that rotations keep them current.
func connectionVariables(topology []byte, endpoints []string) map[string]string {
	variables := map[string]string{contexts.EnvEndpoints: strings.Join(endpoints, ","), "TIDALCTL_TOKEN_FILE": keyFile}
	if bundle.LayoutOf(topology)[bundle.Certificate] != "" {
		variables["TIDALCTL_CA_FILE"] = inHostDir(bundle.Authorities)
	}
	if bundle.RequiresClientCertificates(topology) {
		layout := bundle.LayoutOf(topology)
		variables["TIDALCTL_CERT_FILE"] = inHostDir(layout[bundle.Certificate])
		variables["TIDALCTL_KEY_FILE"] = inHostDir(layout[bundle.PrivateKey])
	}
	return variables
}

// inHostDir resolves a path from the member's settings relative to hostDir.
func inHostDir(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(hostDir, path)
}
