package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/restoration/onhost"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

const (
	memberUnit = "tidald.service"

	// awaitWithin is how long one await step blocks, and therefore how often the operator sees progress.
	awaitWithin = 15 * time.Second
	awaitEvery  = 500 * time.Millisecond
)

// memberService implements onhost.Service with systemd and "tidalctl start".
type memberService struct {
	f    *kit.Factory
	unit systemd.Unit
	disk onhost.Disk
}

func openMemberService(ctx context.Context, f *kit.Factory) (*memberService, error) {
	noService := errors.New("this host does not have " + memberUnit + "; install the package, or follow the steps that tidalctl backup restore prints")
	if !systemd.Runs() {
		return nil, noService
	}
	if os.Geteuid() != 0 {
		return nil, errors.New("tidalctl does not run as root on this host; see tidalctl hosts set --help")
	}

	unit, err := systemd.Show(ctx, memberUnit)
	switch {
	case err != nil:
		return nil, err
	case !unit.Loaded:
		return nil, noService
	}

	variables, err := unit.Variables()
	if err != nil {
		return nil, err
	}
	dataDir := cmp.Or(unit.Flag("--data-dir", variables), variables["TIDAL_DATA_DIR"], serviceData)

	disk, err := onhost.DiskOf(filepath.Join("/", dataDir)) // A service's default working directory is /.
	return &memberService{f: f, unit: unit, disk: disk}, err
}

// idsOf returns the user and group ids of the unit with the given name. A unit may specify names or numbers.
func idsOf(unitName string, unit systemd.Unit) (uid, gid int, _ error) {
	name, group := cmp.Or(unit.User, "root"), unit.Group
	if account, err := user.Lookup(name); err == nil {
		name = account.Uid
		group = cmp.Or(group, account.Gid)
	}
	if found, err := user.LookupGroup(group); err == nil {
		group = found.Gid
	}

	uid, badUser := strconv.Atoi(name)
	gid, badGroup := strconv.Atoi(cmp.Or(group, name))
	if badUser != nil || badGroup != nil {
		return 0, 0, errors.New("the user or group of " + unitName + " does not exist")
	}
	return uid, gid, nil
}

func (s *memberService) Status(ctx context.Context) restoration.Status {
	ctx, cancel := context.WithTimeout(ctx, rosterTimeout)
	defer cancel()

	// Without a context, the client would fall back to its default endpoint.
	if !onDisk(filepath.Join(hostDir, bundle.ContextFile)) {
		return restoration.Status{Detail: "no member was started on this host"}
	}
	c, err := s.f.AtHost(hostDir).Client(rosterTimeout)
	if err != nil {
		return restoration.Status{Detail: err.Error()}
	}
	local, _, err := c.LocalStatus(ctx)
	if err != nil {
		return restoration.Status{Detail: "it does not respond yet: " + err.Error()}
	}
	return restoreStatusOf(local)
}

func restoreStatusOf(local api.LocalStatus) restoration.Status {
	s := restoration.Status{ClusterID: local.ClusterID, Ready: local.Ready && local.Phase == api.PhaseServing}
	if len(local.Groups) > 0 {
		s.Index = local.Groups[0].AppliedIndex
	}
	if local.Roster != nil {
		s.HoldsShards = slices.ContainsFunc(local.Roster.Members, func(m api.Member) bool { return m.ID == local.ID && m.HoldShards })
	}
	if identity := local.Identity; identity != nil {
		s.Awaited = identity.Awaited
		for _, other := range identity.Others {
			if other.Original {
				s.Strangers = append(s.Strangers, other.Member)
			}
		}
	}

	details := []string{local.Phase}
	for _, check := range local.Checks {
		if !check.OK {
			details = append(details, cmp.Or(check.Detail, check.Name))
		}
	}
	s.Detail = strings.Join(slices.Compact(details), ", ")
	return s
}

func (s *memberService) Check(ctx context.Context, archive []byte) ([]string, error) {
	if err := s.checkUnit(); err != nil {
		return nil, err
	}
	if err := checkRestoreBundle(archive); err != nil {
		return nil, err
	}

	warnings, err := runTidalctl(ctx, archive, "start", "-", "--restart", "--dry-run")
	if point := place.ReadMounts().Missing(s.disk.DataDir, ""); point != "" {
		warnings = append(warnings, point+" is not mounted, so the data would be restored to the underlying disk")
	}
	return warnings, err
}

// checkUnit returns an error unless stopping the unit stops the member, and tidald.env decides what it
// restores.
func (s *memberService) checkUnit() error {
	if pid := s.disk.Holder(); pid != 0 && !s.unit.Has(pid) {
		return s.errInUse(pid)
	}
	if !slices.Contains(s.unit.EnvironmentFiles, serviceSettings) {
		return errors.New(memberUnit + " is masked, or does not read " + serviceSettings)
	}

	elsewhere, err := s.unit.Variables(serviceSettings)
	if err != nil {
		return err
	}
	for _, name := range []string{onhost.EnvClusterID, onhost.EnvRestore} {
		if elsewhere[name] != "" {
			return fmt.Errorf("%s sets %s outside %s; remove it with systemctl edit tidald", memberUnit, name, serviceSettings)
		}
	}
	if s.unit.Flag("--restore", elsewhere) != "" {
		return errors.New(memberUnit + " passes --restore; remove it with systemctl edit tidald")
	}
	return nil
}

// checkRestoreBundle returns an error if the host would keep files that do not suit the new cluster.
// "tidalctl start" would merely mention them.
func checkRestoreBundle(archive []byte) error {
	b, err := bundle.Read(bytes.NewReader(archive))
	if err != nil {
		return err
	}
	in, err := bundle.Plan(hostDir, b, false)
	if err != nil {
		return err
	}

	for _, name := range in.Kept {
		path := filepath.Join(hostDir, name)
		content, err := os.ReadFile(path)
		if err == nil && name == bundle.Settings && restoration.PinsCluster(content) {
			return errors.New(path + " was edited on this host, and sets cluster_id; remove that line")
		}
	}
	return nil
}

func (s *memberService) errInUse(pid int) error {
	return fmt.Errorf("process %d, which is not %s, is using %s; stop it", pid, memberUnit, s.disk.DataDir)
}

func (s *memberService) Stop(ctx context.Context) error {
	if err := systemd.Do(ctx, memberUnit, "disable", "--now"); err != nil {
		return err
	}
	if pid := s.disk.Holder(); pid != 0 {
		return s.errInUse(pid)
	}
	return nil
}

func (s *memberService) Create(ctx context.Context, archive []byte) ([]string, error) {
	warnings, err := runTidalctl(ctx, archive, "start", "-", "--new-cluster")
	reported, ok := errors.AsType[*commandError](err)
	if !ok {
		return warnings, err
	}

	// A member verifies the whole log before it responds, which can take longer than start waits. And a member
	// that an earlier run started may have bootstrapped just now. Await detects a real failure in both cases.
	if reported.Effect == api.EffectUnknown || reported.Code == "has_data" {
		return warnings, nil
	}
	return warnings, err
}

func (s *memberService) Start(ctx context.Context) error {
	return systemd.Do(ctx, memberUnit, "enable", "--now")
}

func (s *memberService) Await(ctx context.Context) (restoration.Status, error) {
	began := time.Now()
	for {
		status := s.Status(ctx)
		unit, err := systemd.Show(ctx, memberUnit)
		switch {
		case err != nil:
			return status, err
		case unit.Ended || unit.PID != s.unit.PID:
			said := systemd.LastWords(ctx, memberUnit, began.Add(-time.Minute))
			return status, errors.New(memberUnit + " has exited: " + cmp.Or(said, "see journalctl -u tidald"))
		case status.Ready || time.Since(began) >= awaitWithin:
			return status, nil
		}

		if err := client.Sleep(ctx, awaitEvery); err != nil {
			return status, err
		}
	}
}

func (s *memberService) HoldShards(ctx context.Context, member string) error {
	_, err := runTidalctl(ctx, nil, "members", "demote", member, "--hold-shards", "--yes")
	return err
}
