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
	"github.com/tidaldb/tidal/ctl/base/words"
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

// enablePlan is what backup enable is about to do on this host.
type enablePlan struct {
	host        *ctl.Factory // connects to this host's member with operator credentials
	store       stores.Destination
	user, group int
	endpoints   []string

	keyName, key string
	recipients   string // the contents of recipientsFile, or empty if none were given
	settings     string // the contents of settingsFile
}

// plan runs every check that is possible without changing the host, and returns the changes to make.
func (o *enableOptions) plan(ctx context.Context, store string) (p enablePlan, err error) {
	o.Store = store
	if _, err := stores.Parse(store); err != nil {
		return p, err
	}
	p.user, p.group, err = checkHost(ctx)
	if err != nil {
		return p, err
	}

	topology, err := os.ReadFile(filepath.Join(hostDir, bundle.Settings))
	if _, noBundle := bundle.Installed(hostDir); err != nil || noBundle != nil {
		return p, &cmderr.RefusedError{Code: "no_member", Detail: hostDir + " has no bundle; run the command on a host whose member was started with tidalctl start"}
	}
	p.keyName, p.key, err = readBackupKey(topology)
	if err != nil {
		return p, err
	}

	p.host = o.f.AtHost(hostDir)
	c, err := p.host.Client(client.ReadTimeout)
	if err != nil {
		return p, err
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return p, err
	}
	p.store, err = o.checkDestination(ctx, c)
	if err != nil {
		return p, err
	}
	if err := o.checkDirectory(ctx, p.store.Dir, s.ClusterID); err != nil {
		return p, err
	}

	p.endpoints = endpointsOf(s, bundle.LayoutOf(topology)[bundle.Certificate] != "")
	variables := connectionVariables(topology, p.endpoints)
	variables["BACKUP_STORE"] = p.store.String()

	recipients, err := o.Keys.NamedRecipients(o.f)
	if err != nil {
		return p, err
	}
	if len(recipients) > 0 {
		p.recipients = strings.Join(recipients, "\n") + "\n"
		variables["BACKUP_RECIPIENTS"] = "--recipients-file=" + recipientsFile
	}

	former, err := os.ReadFile(settingsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return p, err
	}
	p.settings = systemd.WithVariables(string(former), variables)
	return p, nil
}

// checkHost returns the service user's uid and gid, or an error if this process cannot enable the backup
// units.
func checkHost(ctx context.Context) (uid, gid int, err error) {
	noUnits := &cmderr.RefusedError{Code: "no_units", Detail: "this machine lacks systemd or the backup units; run the command on a member's host, where the package is installed"}
	if !systemd.Runs() {
		return 0, 0, noUnits
	}
	if unit, err := systemd.Show(ctx, saveUnit); err != nil || !unit.Loaded {
		return 0, 0, noUnits
	}
	if os.Geteuid() != 0 {
		return 0, 0, kit.BadArgument("the command changes this host's services; run it with sudo")
	}

	account, err := user.Lookup(serviceUser)
	if err != nil {
		return 0, 0, err
	}
	uid, badUser := strconv.Atoi(account.Uid)
	gid, badGroup := strconv.Atoi(account.Gid)
	return uid, gid, errors.Join(badUser, badGroup)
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

	if len(all) > 0 && all[0].ClusterID != cluster {
		return &cmderr.RefusedError{
			Code:   otherCluster,
			Detail: fmt.Sprintf("the newest backup in %s is from cluster %s, but this is cluster %s; after a restore, first save one backup by hand", dir, all[0].ClusterID, cluster),
			Try:    []string{"sudo tidalctl backup save " + words.Quote(dir) + " --override=" + otherCluster},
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
