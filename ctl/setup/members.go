package setup

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
	"github.com/tidaldb/tidal/ctl/setup/survey"
	"github.com/tidaldb/tidal/daemon/api"
)

// Member returns the named member.
func (d *Dir) Member(name string) (bundle.Member, bool) {
	i := slices.IndexFunc(d.Members, func(m bundle.Member) bool { return m.Name == name })
	if i < 0 {
		return bundle.Member{}, false
	}
	return d.Members[i], true
}

// Add adds m to the member list and gives it a bundle with certificate. An existing member with the same name
// is moved to m's address. If certificate is empty, the host must already have one or not need one. Publish
// stores the change.
func (d *Dir) Add(m bundle.Member, certificate []byte) error {
	m.Plain = d.Plain()
	if i := slices.IndexFunc(d.Members, func(other bundle.Member) bool { return other.Name == m.Name }); i >= 0 {
		d.Members[i] = m
	} else {
		d.Members = append(d.Members, m)
	}

	// The other members need no new bundles, so do not create a new edition.
	changed := d.changed
	d.PutCertificate(m.Name, certificate)
	d.changed = changed
	if certificate == nil {
		d.record.Spare = append(d.record.Spare, m.Name)
	}

	// If the operator has already listed the member by hand, it is meant to be an initial member.
	draft, err := d.Draft(bundle.Settings)
	if err != nil {
		return err
	}
	if _, listed := memberlist.Find(draft, m.Name); !listed {
		d.markLater(m.Name)
	}
	return d.Edit(bundle.Settings, func(text []byte) ([]byte, error) { return enter(text, m) })
}

func (d *Dir) markLater(name string) {
	if !slices.Contains(d.record.Later, name) {
		d.record.Later = append(d.record.Later, name)
	}
}

// enter sets m's addresses in the member list in text.
func enter(text []byte, m bundle.Member) ([]byte, error) {
	entry, _ := memberlist.Find(text, m.Name)
	return memberlist.Set(text, memberlist.Entry{Name: m.Name, GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr, NonVoter: entry.NonVoter})
}

// SetRole records whether a member that was added later is a non-voter, so that it keeps its role in a new
// cluster. An initial member's role is a setting, which only the operator changes.
func (d *Dir) SetRole(name string, nonVoter bool) error {
	written, _ := memberlist.Find(d.Written(bundle.Settings), name)
	if !slices.Contains(d.record.Later, name) || written.NonVoter == nonVoter {
		return nil
	}

	return d.Edit(bundle.Settings, func(text []byte) ([]byte, error) {
		entry, listed := memberlist.Find(text, name)
		if !listed {
			return text, nil
		}
		entry.NonVoter = nonVoter
		return memberlist.Set(text, entry)
	})
}

// FollowRoles calls SetRole for every member in roster whose role is settled.
func (d *Dir) FollowRoles(roster survey.Members) (err error) {
	for _, m := range roster {
		if m.Role == api.RoleVoter || m.Role == api.RoleNonVoter {
			err = errors.Join(err, d.SetRole(m.Name, m.Role == api.RoleNonVoter))
		}
	}
	return err
}

// HasRemoved reports whether Remove was called for a member since Open.
func (d *Dir) HasRemoved(name string) bool { return slices.Contains(d.removed, name) }

// Remove removes the named member from the list, along with its bundle and certificate. Publish stores the
// change.
func (d *Dir) Remove(name string) error {
	d.forget(name)
	d.removed = append(d.removed, name)
	return d.Edit(bundle.Settings, func(text []byte) ([]byte, error) { return memberlist.Remove(text, name) })
}

func (d *Dir) forget(name string) {
	named := func(other string) bool { return other == name }
	d.Members = slices.DeleteFunc(d.Members, func(m bundle.Member) bool { return named(m.Name) })
	d.record.Later = slices.DeleteFunc(d.record.Later, named)
	d.record.Spare = slices.DeleteFunc(d.record.Spare, named)

	delete(d.record.Files, CertificateFile(name))
	d.obsolete = append(d.obsolete, filepath.Base(d.BundlePath(name)), CertificateFile(name))
}

// followMembers updates the list in tidal.yaml to match the members that have bundles. Earlier versions never
// updated it after init.
func (d *Dir) followMembers() {
	for _, m := range d.Members {
		if _, listed := memberlist.Find(d.Written(bundle.Settings), m.Name); !listed {
			d.markLater(m.Name)
		}
	}

	follow := func(text []byte) ([]byte, error) {
		entries, err := memberlist.Entries(text)
		for _, entry := range entries {
			if _, hasBundle := d.Member(entry.Name); err == nil && !hasBundle {
				text, err = memberlist.Remove(text, entry.Name)
			}
		}
		for _, m := range d.Members {
			if err == nil {
				text, err = enter(text, m)
			}
		}
		return text, err
	}

	// If the operator has edited the list, keep that version for the next TakeEdits.
	draft, err := d.Draft(bundle.Settings)
	drafted, _ := memberlist.Entries(draft)
	written, _ := memberlist.Entries(d.Written(bundle.Settings))
	if err == nil && slices.Equal(drafted, written) && d.Edit(bundle.Settings, follow) == nil {
		return
	}
	if followed, err := follow(d.Written(bundle.Settings)); err == nil { // Bundle reports settings that are not YAML.
		d.setWritten(bundle.Settings, followed)
	}
}

// Plain reports whether TLS is disabled in the next bundles.
func (d *Dir) Plain() bool {
	return bundle.LayoutOf(d.Written(bundle.Settings))[bundle.Certificate] == ""
}

// followScheme switches the members' endpoints between http and https to match the settings.
func (d *Dir) followScheme() error {
	if _, err := memberlist.Entries(d.Written(bundle.Settings)); err != nil {
		return fmt.Errorf("%s: %w", d.File(bundle.Settings), err)
	}

	for i := range d.Members {
		d.schemeChanged = d.schemeChanged || d.Members[i].Plain != d.Plain()
		d.Members[i].Plain = d.Plain()
	}
	return nil
}

// ChangesScheme reports whether TakeEdits has turned TLS on or off.
func (d *Dir) ChangesScheme() bool { return d.schemeChanged }

// NoteCreated records that the cluster exists, so that later bundles cannot bootstrap a second one on empty
// disks.
func (d *Dir) NoteCreated(now time.Time) {
	if d.CreateUntil.After(now) {
		d.CreateUntil = time.Unix(0, 0).UTC()
	}
}
