package setup

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/daemon/api"
)

// Removals returns the members that are recorded as having left the cluster.
func (d *Dir) Removals() bundle.Removals { return d.record.Removals }

// FollowRemovals drops the members that roster shows as removed, and reinstates any that have since rejoined.
// It reports whether there is a change for Publish to store. An empty roster changes nothing.
func (tx *Tx) FollowRemovals(roster api.Roster, now time.Time) (changed bool, _ error) {
	former := tx.Removals()
	tx.record.Removals = former.Observe(roster, tx.Members)
	if slices.Equal(former, tx.Removals()) {
		return false, nil
	}

	for _, m := range roster.Members {
		_, listed := tx.Member(m.Name)
		rejoined := former.Has(m.Name) && !tx.Removals().Has(m.Name)
		if listed || !rejoined {
			continue
		}
		if err := tx.Reinstate(bundle.Member{Name: m.Name, HTTPAddr: m.HTTPAddr, GRPCAddr: m.GRPCAddr}, now); err != nil {
			return false, err
		}
	}

	// With a shorter list, fewer empty disks could create the cluster again.
	tx.NoteCreated(now)
	return true, tx.dropRemoved()
}

// dropRemoved takes the removed members off the member list. Their last bundles stay on disk for scripts that
// rejoin them, but are never updated.
func (tx *Tx) dropRemoved() error {
	for _, name := range tx.Removals().Names() {
		if _, listed := tx.Member(name); !listed {
			continue
		}
		if err := tx.unlist(name); err != nil {
			return err
		}
	}
	return nil
}

// Reinstate puts the removed member m back on the member list. Its certificate is only a spare, because its
// host may have a newer one.
func (tx *Tx) Reinstate(m bundle.Member, now time.Time) error {
	if err := m.Check(); err != nil {
		return fmt.Errorf("the member %q: %w", m.Name, err)
	}

	spare, err := tx.Read(CertificateFile(m.Name))
	if err != nil || m.Verify(spare, tx.Written(bundle.Authorities), now) != nil {
		spare, _ = tx.NewCertificate(m, "", nil, now) // Without the CA's key, the host needs its own.
	}
	if err := tx.Add(m, spare); err != nil {
		return err
	}

	tx.record.Spare = union(tx.record.Spare, []string{m.Name})
	return nil
}

// NewEdition makes Publish create an edition even if only the member list has changed. Once the hosts have
// it, every other copy of the directory picks up the list in its next refresh.
func (tx *Tx) NewEdition() { tx.changed = true }
