package install

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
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
	// statusTimeout is short, because the member of a cluster that needs restoring is often down.
	statusTimeout = 3 * time.Second
	// awaitWithin is how long one await step blocks, and therefore how often the operator sees progress.
	awaitWithin = 15 * time.Second
	awaitEvery  = 500 * time.Millisecond
)

// restoredService implements onhost.Service with systemd and the code of "tidalctl start".
type restoredService struct {
	f    *kit.Factory
	unit systemd.Unit
	disk onhost.Disk
}

func (s restoredService) Status(ctx context.Context) restoration.Status {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()

	// Without a context, the client would fall back to its default endpoint.
	if !exists(filepath.Join(bundle.SystemDir, bundle.ContextFile)) {
		return restoration.Status{Detail: "no member was started on this host"}
	}
	c, err := s.f.AtHost(bundle.SystemDir).Client(statusTimeout)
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
	s.Queued = local.Outbox.Pending
	if len(local.Groups) > 0 {
		s.Index = local.Groups[0].AppliedIndex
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

// startWith calls do with the options of "tidalctl start -", whose stdin is archive, and returns the warnings that it prints.
func (s restoredService) startWith(archive []byte, do func(*startOptions) error) (warnings []string, _ error) {
	var notes strings.Builder
	streams := *s.f.IO
	streams.In, streams.Out, streams.Notes = bytes.NewReader(archive), io.Discard, &notes

	f := kit.NewFactory(s.f.AtHost(bundle.SystemDir).Fork(&streams), s.f.Tree)
	f.Schemas = s.f.Schemas
	err := do(&startOptions{hostOptions: hostOptions{f: f, Dir: bundle.SystemDir}, restores: true})

	for line := range strings.Lines(notes.String()) {
		if warning, isWarning := strings.CutPrefix(line, "warning: "); isWarning {
			warnings = append(warnings, strings.TrimSpace(warning))
		}
	}
	return warnings, err
}

func (s restoredService) Check(ctx context.Context, archive []byte) ([]string, error) {
	if err := s.checkUnit(); err != nil {
		return nil, err
	}

	warnings, err := s.startWith(archive, func(o *startOptions) error {
		o.Restart = true
		o.previewing = true
		l, err := o.check(ctx, []string{"-"})
		if err != nil {
			return err
		}
		return checkKeptSettings(l)
	})
	if refused, ok := errors.AsType[*cmderr.RefusedError](err); ok && refused.Code == bundle.CodeNoCertificate {
		return nil, onhost.ErrNoCertificate
	}

	if point := place.ReadMounts().Missing(s.disk.DataDir, ""); point != "" {
		warnings = append(warnings, point+" is not mounted, so the data would be restored to the underlying disk")
	}
	return warnings, err
}

// checkUnit returns an error unless stopping the unit stops the member, and only tidald.env can bind it to other data.
func (s restoredService) checkUnit() error {
	if pid := s.disk.Holder(); pid != 0 && !s.unit.Has(pid) {
		return s.errInUse(pid)
	}

	own := filepath.Join(bundle.SystemDir, bundle.OwnEnvFile)
	elsewhere, err := s.unit.Variables(own)
	if err != nil {
		return err
	}
	for _, name := range []string{onhost.EnvClusterID, onhost.EnvRestore} {
		if elsewhere[name] != "" {
			return fmt.Errorf("%s sets %s outside %s; remove it with systemctl edit tidald", serviceUnit, name, own)
		}
	}
	if s.unit.Flag("--restore", elsewhere) != "" {
		return errors.New(serviceUnit + " passes --restore; remove it with systemctl edit tidald")
	}
	return nil
}

// checkKeptSettings returns an error if the host would keep an edit that binds its member to the old cluster.
func checkKeptSettings(l *launch) error {
	if !slices.Contains(l.Kept, bundle.Settings) {
		return nil
	}

	path := filepath.Join(l.Dir, bundle.Settings)
	content, err := os.ReadFile(path)
	if err == nil && restoration.PinsCluster(content) {
		return errors.New(path + " was edited on this host, and sets cluster_id; remove that line")
	}
	return err
}

func (s restoredService) errInUse(pid int) error {
	return fmt.Errorf("process %d, which is not %s, is using %s; stop it", pid, serviceUnit, s.disk.DataDir)
}

func (s restoredService) Stop(ctx context.Context) error {
	if err := systemd.Do(ctx, serviceUnit, "disable", "--now"); err != nil {
		return err
	}
	if pid := s.disk.Holder(); pid != 0 {
		return s.errInUse(pid)
	}
	return nil
}

func (s restoredService) Start(ctx context.Context, archive []byte) ([]string, error) {
	if archive == nil {
		if err := systemd.Do(ctx, serviceUnit, "enable", "--now"); err != nil {
			return nil, err
		}
		return nil, s.waitUntil(ctx, func(status restoration.Status) bool { return status.ClusterID != "" })
	}

	warnings, err := s.startWith(archive, func(o *startOptions) error { return o.run(ctx, []string{"-"}) })

	// A member that is slow to respond, or has exited, is for Await to judge.
	failed, isStarted := errors.AsType[*ctl.ActionError](err)
	if isStarted && (failed.Effect == api.EffectUnknown || failed.What == notRunningWhat) {
		return warnings, nil
	}
	return warnings, err
}

func (s restoredService) Await(ctx context.Context) error {
	return s.waitUntil(ctx, func(status restoration.Status) bool { return status.Ready })
}

// waitUntil waits for a short while until the member's status is as wanted. It fails if the member exits.
func (s restoredService) waitUntil(ctx context.Context, isWanted func(restoration.Status) bool) error {
	pid := 0
	for began := time.Now(); ; {
		status := s.Status(ctx)
		unit, err := systemd.Show(ctx, serviceUnit)
		pid = cmp.Or(pid, unit.PID)

		switch {
		case err != nil:
			return err
		case unit.Ended || unit.PID != pid:
			said := systemd.LastWords(ctx, serviceUnit, began.Add(-time.Minute))
			return errors.New(serviceUnit + " has exited: " + cmp.Or(said, "see journalctl -u tidald"))
		case isWanted(status) || time.Since(began) >= awaitWithin:
			return nil
		}

		if err := client.Sleep(ctx, awaitEvery); err != nil {
			return err
		}
	}
}
