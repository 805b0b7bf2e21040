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
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/tui/words"
)

// enablePlan is what backup enable is about to do on this host.
type enablePlan struct {
	host        *ctl.Factory // reaches the member of this host as its operator
	store       stores.Destination
	user, group int
	endpoints   []string

	keyName, key string
	recipients   string // the text of recipientsFile; empty: the command names none
	settings     string // the text of settingsFile
}

// plan checks all that can be checked without changing the host.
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
		return p, &ctl.RefusedError{Code: "no_member", Detail: hostDir + " has no bundle; run the command on a host whose member was started with tidalctl start"}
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
	p.settings = withVariables(string(former), variables)
	return p, nil
}

// checkHost returns the ids of the user of the units, or an error if this process cannot enable them.
func checkHost(ctx context.Context) (uid, gid int, err error) {
	noUnits := &ctl.RefusedError{Code: "no_units", Detail: "this machine lacks systemd or the backup units; run the command on a member's host, where the package is installed"}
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

// readBackupKey returns the key for the jobs from the member's own file of API keys.
func readBackupKey(topology []byte) (name, secret string, err error) {
	file := inHostDir(cmp.Or(bundle.LayoutOf(topology)[bundle.APIKeys], bundle.APIKeys))
	text, err := keyfile.Read(file, keyfile.MaxBytes)
	if err != nil {
		return "", "", err
	}

	name, secret = chooseBackupKey(text)
	if secret == "" {
		return "", "", &ctl.RefusedError{
			Code:   "key",
			Detail: file + " has no key that has the backup role without the write and operate roles; add one to the cluster and run the command again",
			Try:    []string{"tidalctl keys issue backup --roles backup  # where you ran init"},
		}
	}
	return name, secret, nil
}

// chooseBackupKey returns a key with the role backup that cannot change the cluster. During a rotation, it returns the secret that will
// remain. The secret is empty if there is no such key.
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

// checkDirectory refuses a directory that the units cannot use, or that root must not give to their user. dir is empty for a bucket.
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
		catalog, _ = backup.Scan(ctx, store) // If root cannot read the store, it cannot give it away either.
	}
	all := catalog.All()
	if foreign := foreignEntry(dir); foreign != "" && len(all) == 0 {
		return kit.BadArgument(fmt.Sprintf("%s contains %s but no backup, and its owner would be changed to %s; choose an empty directory or an existing store", dir, foreign, serviceUser))
	}

	if len(all) > 0 && all[0].ClusterID != cluster {
		return &ctl.RefusedError{
			Code:   otherCluster,
			Detail: fmt.Sprintf("the newest backup in %s is from cluster %s, but this is cluster %s; after a restore, first save one backup by hand", dir, all[0].ClusterID, cluster),
			Try:    []string{"sudo tidalctl backup save " + words.Quote(dir) + " --override=" + otherCluster},
		}
	}
	return nil
}

// endpointsOf returns the URLs of the members, so that backups continue while that of this host is down.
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

// connectionVariables returns the variables with which the units reach the members. They name the member's own files, which rotations renew.
func connectionVariables(topology []byte, endpoints []string) map[string]string {
	variables := map[string]string{ctl.EnvEndpoints: strings.Join(endpoints, ","), "TIDALCTL_TOKEN_FILE": keyFile}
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

// inHostDir returns the file that a path in the member's settings names.
func inHostDir(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(hostDir, path)
}
