package setup

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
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
func (tx *Tx) Add(m bundle.Member, certificate []byte) error {
	tx.record.Removals = tx.Removals().Undo(m.Name)

	m.Plain = tx.Plain()
	if i := slices.IndexFunc(tx.Members, func(other bundle.Member) bool { return other.Name == m.Name }); i >= 0 {
		tx.Members[i] = m
	} else {
		tx.Members = append(tx.Members, m)
	}

	// The other members need no new bundles, so do not create a new edition.
	changed := tx.changed
	tx.PutCertificate(m.Name, certificate)
	tx.changed = changed
	if certificate == nil {
		tx.record.Spare = append(tx.record.Spare, m.Name)
	}

	// If the operator has already listed the member by hand, it is meant to be an initial member.
	draft, err := tx.Draft(bundle.Settings)
	if err != nil {
		return err
	}
	if _, listed := memberlist.Find(draft, m.Name); !listed {
		tx.markLater(m.Name)
	}
	return tx.Edit(bundle.Settings, func(text []byte) ([]byte, error) { return enter(text, m) })
}

func (tx *Tx) markLater(name string) {
	if !slices.Contains(tx.record.Later, name) {
		tx.record.Later = append(tx.record.Later, name)
	}
}

// enter sets m's addresses in the member list in text.
func enter(text []byte, m bundle.Member) ([]byte, error) {
	entry, _ := memberlist.Find(text, m.Name)
	return memberlist.Set(text, memberlist.Entry{Name: m.Name, GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr, NonVoter: entry.NonVoter})
}

// SetRole records whether a member that was added later is a non-voter, so that it keeps its role in a new
// cluster. An initial member's role is a setting, which only the operator changes.
func (tx *Tx) SetRole(name string, nonVoter bool) error {
	written, _ := memberlist.Find(tx.Written(bundle.Settings), name)
	if !slices.Contains(tx.record.Later, name) || written.NonVoter == nonVoter {
		return nil
	}

	return tx.Edit(bundle.Settings, func(text []byte) ([]byte, error) {
		entry, listed := memberlist.Find(text, name)
		if !listed {
			return text, nil
		}
		entry.NonVoter = nonVoter
		return memberlist.Set(text, entry)
	})
}

// FollowRoles calls SetRole for every member in roster whose role is settled.
func (tx *Tx) FollowRoles(roster survey.Members) (err error) {
	for _, m := range roster {
		if m.Role == api.RoleVoter || m.Role == api.RoleNonVoter {
			err = errors.Join(err, tx.SetRole(m.Name, m.Role == api.RoleNonVoter))
		}
	}
	return err
}

// HasRemoved reports whether the named member was taken off the list since Begin.
func (tx *Tx) HasRemoved(name string) bool { return slices.Contains(tx.removed, name) }

// Remove removes the named member from the list, along with its bundle and certificate. Publish stores the
// change.
func (tx *Tx) Remove(name string) error {
	tx.discardFilesOf(name)
	return tx.unlist(name)
}

// unlist removes the named member from the list, but leaves its files on disk.
func (tx *Tx) unlist(name string) error {
	tx.forget(name)
	tx.removed = append(tx.removed, name)
	return tx.Edit(bundle.Settings, func(text []byte) ([]byte, error) { return memberlist.Remove(text, name) })
}

func (tx *Tx) forget(name string) {
	named := func(other string) bool { return other == name }
	tx.Members = slices.DeleteFunc(tx.Members, func(m bundle.Member) bool { return named(m.Name) })
	tx.record.Later = slices.DeleteFunc(tx.record.Later, named)
	tx.record.Spare = slices.DeleteFunc(tx.record.Spare, named)

	delete(tx.record.Files, CertificateFile(name))
}

func (tx *Tx) discardFilesOf(name string) {
	tx.obsolete = append(tx.obsolete, filepath.Base(tx.BundlePath(name)), CertificateFile(name))
}

// followMembers updates the list in tidal.yaml to match the members that have bundles. Earlier versions never
// updated it after init.
func (tx *Tx) followMembers() {
	for _, m := range tx.Members {
		if _, listed := memberlist.Find(tx.Written(bundle.Settings), m.Name); !listed {
			tx.markLater(m.Name)
		}
	}

	follow := func(text []byte) ([]byte, error) {
		entries, err := memberlist.Entries(text)
		for _, entry := range entries {
			if _, hasBundle := tx.Member(entry.Name); err == nil && !hasBundle {
				text, err = memberlist.Remove(text, entry.Name)
			}
		}
		for _, m := range tx.Members {
			if err == nil {
				text, err = enter(text, m)
			}
		}
		return text, err
	}

	// If the operator has edited the list, keep that version for the next TakeEdits.
	draft, err := tx.Draft(bundle.Settings)
	drafted, _ := memberlist.Entries(draft)
	written, _ := memberlist.Entries(tx.Written(bundle.Settings))
	if err == nil && slices.Equal(drafted, written) && tx.Edit(bundle.Settings, follow) == nil {
		return
	}
	if followed, err := follow(tx.Written(bundle.Settings)); err == nil { // Bundle reports settings that are not YAML.
		tx.setWritten(bundle.Settings, followed)
	}
}

// Plain reports whether TLS is disabled in the next bundles.
func (d *Dir) Plain() bool {
	return bundle.LayoutOf(d.Written(bundle.Settings))[bundle.Certificate] == ""
}

// followScheme switches the members' endpoints between http and https to match the settings.
func (tx *Tx) followScheme() error {
	if _, err := memberlist.Entries(tx.Written(bundle.Settings)); err != nil {
		return fmt.Errorf("%s: %w", tx.File(bundle.Settings), err)
	}

	for i := range tx.Members {
		tx.schemeChanged = tx.schemeChanged || tx.Members[i].Plain != tx.Plain()
		tx.Members[i].Plain = tx.Plain()
	}
	return nil
}

// ChangesScheme reports whether TakeEdits has turned TLS on or off.
func (tx *Tx) ChangesScheme() bool { return tx.schemeChanged }

// NoteCreated records that the cluster exists, so that later bundles cannot bootstrap a second one on empty
// disks.
func (tx *Tx) NoteCreated(now time.Time) {
	if tx.CreateUntil.After(now) {
		tx.CreateUntil = time.Unix(0, 0).UTC()
	}
}
