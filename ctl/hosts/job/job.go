// Package job applies one change to all of a cluster's hosts.
//
// Every job has the same three steps. Open reads the hosts' files, and refreshes the cluster directory if it
// is missing a change. IssueKey, RevokeKey, Configure or Renew then changes the directory in memory. Finally,
// Deliver stores the change, installs a bundle on each host that is behind, and waits until the members are
// using it.
//
// A job keeps no state of its own. The directory holds the desired state, the hosts hold the actual state,
// and every change is idempotent, so an interrupted job is completed by running it again.
//
// The hosts still check each bundle as they do for "tidalctl bundle install", so a bug here cannot bring back
// a revoked key.
package job

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
)

// maxRefreshes limits the number of rounds in Open. A refresh can discover more members, whose hosts are read
// in the next round.
const maxRefreshes = 4

// Options configures a job. Runner, Connect, Timeout and Note are required.
type Options struct {
	Runner *ssh.Runner
	// Connect returns a client for a directory's members that uses the directory's on-disk credentials.
	Connect func(*setup.Dir) (survey.Cluster, error)
	// Timeout is how long to wait for the members, which reload their files every five seconds.
	Timeout time.Duration

	// DryRun prevents a refresh from being written to disk. Deliver must not be called in a dry run.
	DryRun bool
	// TakeEdits is the name of a member whose local edits the directory should adopt. Any other edit stays on
	// its host.
	TakeEdits string
	// Overwrite makes the bundles replace the files that were edited on a host.
	Overwrite bool
	// Rotating names an API key whose edits are left to its rotation.
	Rotating string
	// Added names a member that has just joined, and that every host's member list must contain.
	Added string

	// Note prints a message. Waiting, which may be nil, receives the members that Deliver is waiting for.
	Note    func(string)
	Waiting func(members []string)
}

// Job is one run of a command. It is not safe for concurrent use. Except in a dry run, the caller must hold
// rotation.Lock.
type Job struct {
	Options
	// Tx holds the changes to the cluster directory, and Dir is its view of that directory. A refresh replaces
	// both. Tx is nil after Look.
	Tx  *setup.Tx
	Dir *setup.Dir

	// Roster lists the cluster's members. If none responded, it is empty and RosterErr holds the reason.
	Roster    survey.Members
	RosterErr error

	// hosts caches the hosts that have been read, by member.
	hosts map[bundle.Member]*host
	// targets lists the current members' hosts.
	targets []*host
	// changed is set if Dir has a change that Deliver has to store.
	changed bool
	// relisted is set if the roster has shown a removal or a rejoin that Open has to store.
	relisted bool
	// lacks, if not nil, describes the part of this job's change that a member has not loaded yet, or returns
	// an empty string.
	lacks func(survey.Member) string
	// needsAll is set if the job cannot succeed unless every member responds.
	needsAll bool
}

// host holds the files that were read from a member's host.
type host struct {
	bundle.Member
	files setup.Source
	err   error // why files is empty
	// incomplete is set if one of the bundle's files is missing from the host. Installing a bundle restores
	// it.
	incomplete bool
}

// RefusedError reports why a job cannot be done. No host was changed.
type RefusedError struct{ Code, Detail string }

func (e *RefusedError) Error() string { return e.Detail }

// These are the RefusedError codes, in addition to the ones in packages bundle and rotation.
const (
	CodeKeyExists     = "key_exists"
	CodeOperatorKey   = "operator_key"
	CodeNotRolling    = "not_rolling"
	CodeAuthorityEnds = "authority_ends"
)

// Look reads the hosts and the roster, and changes nothing.
func Look(ctx context.Context, d *setup.Dir, o Options) (*Job, error) {
	j := &Job{Options: o, Dir: d, hosts: map[bundle.Member]*host{}}
	return j, j.read(ctx)
}

// Open is like Look, but also brings the directory up to date. It returns a *judge.Refusal if a member has a
// change that is not on any host that could be read, and a *rotation.ReinstatedError if the hosts' files
// would bring back a revoked credential.
func Open(ctx context.Context, tx *setup.Tx, o Options) (*Job, error) {
	j := &Job{Options: o, Tx: tx, Dir: tx.Dir, hosts: map[bundle.Member]*host{}}
	if err := j.read(ctx); err != nil {
		return nil, err
	}

	if err := j.takeRevocations(); err != nil {
		return nil, err
	}

	for range maxRefreshes {
		sources := j.nextSources()
		if sources == nil {
			break
		}
		if err := j.refresh(sources, time.Now()); err != nil {
			return nil, fmt.Errorf("the directory was not refreshed from the hosts: %w", err)
		}
		if err := j.read(ctx); err != nil {
			return nil, err
		}
	}

	if err := j.checkEditedHosts(); err != nil {
		return nil, err
	}
	if err := j.Tx.CheckCurrent(j.Roster); err != nil {
		return j, err
	}
	if j.relisted && !j.DryRun {
		if err := j.Tx.Publish(); err != nil {
			return nil, err
		}
	}
	return j, j.takeEdits(time.Now())
}

// takeRevocations revokes the keys that the operator deleted from the key file, like every command that
// writes bundles. The revocations are stored before a refresh, which would set that file aside.
func (j *Job) takeRevocations() error {
	revoked, err := j.Tx.TakeRevocations(j.Rotating)
	if err != nil {
		j.Note("warning: " + err.Error())
	}
	if len(revoked) == 0 {
		return nil
	}

	j.Note("warning: the bundles also revoke " + credential.Describe(revoked) + ", because of your edit")
	if j.DryRun {
		return nil
	}
	return j.Tx.Publish()
}

// read fetches the roster, and reads any of its members' hosts that are not cached yet.
func (j *Job) read(ctx context.Context) error {
	cluster, err := j.Connect(j.Dir)
	if err != nil {
		return err
	}
	j.Roster, j.RosterErr = survey.InFiles(ctx, cluster)
	if err := j.followRemovals(ctx, cluster); err != nil {
		return err
	}

	var unread []bundle.Member
	j.targets = nil
	for _, m := range j.members() {
		if j.hosts[m] == nil {
			unread = append(unread, m)
			j.hosts[m] = &host{Member: m}
		}
		j.targets = append(j.targets, j.hosts[m])
	}
	j.Runner.Each(unread, func(_ int, m bundle.Member) {
		h := j.hosts[m]
		h.err = j.readHost(ctx, h)
	})
	return context.Cause(ctx)
}

// members returns the members whose hosts take part in the job. It uses the roster, because a host that has
// left the cluster must neither get new secrets nor contribute files. It falls back to the directory's list
// only if no member responds, for example after the certificates have expired.
func (j *Job) members() (all []bundle.Member) {
	if j.RosterErr != nil {
		return slices.Clone(j.Dir.Members)
	}

	for _, s := range j.Roster {
		m := bundle.Member{Name: s.Name, HTTPAddr: s.HTTPAddr, GRPCAddr: s.GRPCAddr, Plain: j.Dir.Plain()}

		// The directory may already have a lost member's new address.
		if listed, ok := j.Dir.Member(s.Name); ok && s.Err != nil {
			m = listed
		}
		all = append(all, m)
	}
	return all
}

// readHost reads h's files, and checks that they belong to the expected member.
func (j *Job) readHost(ctx context.Context, h *host) error {
	m := h.Member
	archive, runErr := j.Runner.Archive(ctx, m)
	if ssh.IsUnreached(runErr) {
		return runErr
	}

	dir := j.Runner.Ways.To(m.Name).Dir
	s, err := setup.ReadSource("-", bytes.NewReader(archive))
	if err != nil && runErr != nil {
		return runErr
	}
	if incomplete, ok := errors.AsType[*setup.IncompleteError](err); ok {
		s.Bundle = incomplete.Rest
		h.incomplete = true
		err = nil
	}
	if err != nil && lacksSettings(archive) {
		return errEmpty
	}
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	s.Path = m.Name

	awaitsAdoption := s.Origin == "" && j.Dir.Shared().Adopted != nil
	switch {
	case awaitsAdoption:
	case s.Origin != j.Dir.Origin:
		return errors.New(dir + " there belongs to another cluster")
	case s.Member.Name != m.Name:
		return errors.New(dir + " there belongs to " + s.Member.Name)
	}
	h.files = s
	return nil
}

// errEmpty means that a host is reachable but has no member yet.
var errEmpty = errors.New("no member was started on this host")

// lacksSettings reports whether archive is a complete tar archive without a topology file.
func lacksSettings(archive []byte) bool {
	files := tar.NewReader(bytes.NewReader(archive))
	for {
		header, err := files.Next()
		if err != nil || path.Base(header.Name) == bundle.Settings {
			return len(archive) > 0 && errors.Is(err, io.EOF)
		}
	}
}

// Reached reports whether at least one host's files could be read.
func (j *Job) Reached() bool {
	return slices.ContainsFunc(j.targets, func(h *host) bool { return h.err == nil })
}

// Changed reports whether the job changed the directory, as opposed to finding the change already made.
func (j *Job) Changed() bool { return j.changed }

// FollowRoster creates a bundle for each member that another operator has added or moved. Such changes create
// no new edition, so they do not trigger a refresh. It must be called before the job makes its own change.
func (j *Job) FollowRoster() error {
	differs := false
	for _, h := range j.targets {
		if listed, ok := j.Dir.Member(h.Name); ok && listed.HTTPAddr == h.HTTPAddr && listed.GRPCAddr == h.GRPCAddr {
			continue
		}
		if err := h.Check(); err != nil {
			return fmt.Errorf("the member %q: %w", h.Name, err)
		}

		var certificate []byte
		if h.err == nil && h.Verify(h.files.Files[bundle.Certificate], j.Dir.Written(bundle.Authorities), time.Now()) == nil {
			certificate = h.files.Files[bundle.Certificate]
		}
		if err := j.Tx.Add(h.Member, certificate); err != nil {
			return err
		}
		j.Note(j.Dir.Path + " now lists " + h.Name + " at " + h.HTTPAddr + ", to match the cluster")
		differs = true
	}
	if j.RosterErr != nil {
		return nil
	}

	j.Tx.NoteCreated(time.Now())
	if err := j.Tx.FollowRoles(j.Roster); err != nil || j.DryRun || !differs {
		return err
	}
	return j.Tx.Publish()
}
