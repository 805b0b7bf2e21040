package job

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// nextSources returns the files to refresh the directory from, or nil if it is up to date. An unnecessary
// refresh would discard the operator's drafts and an interrupted job's bundles.
func (j *Job) nextSources() []setup.Source {
	// A local edit may be deliberate, such as a non-voter with fewer keys, so it is only propagated on
	// request.
	var unedited []setup.Source
	for _, h := range j.targets {
		if h.err == nil && h.files.Origin != "" && !h.incomplete && len(h.files.Edited()) == 0 {
			unedited = append(unedited, h.files)
		}
	}
	if slices.ContainsFunc(unedited, func(s setup.Source) bool { return !j.Dir.Lineage().Knows(s.Edition) }) {
		return unedited
	}

	// If the latest change exists only on a host with an edit, the directory adopts both at once. Otherwise
	// takeEdits handles the edit.
	h := j.hostToTake()
	if h == nil || j.Dir.Lineage().Knows(h.files.Edition) {
		return nil
	}
	edited := h.files
	j.TakeEdits = ""

	// The edited files supersede unedited copies of the same edition.
	others := slices.DeleteFunc(unedited, func(s setup.Source) bool { return s.Edition == edited.Edition })
	return append([]setup.Source{edited}, others...)
}

// EditedError reports that a host has a change that the directory lacks, but that cannot be separated from
// the host's local edits.
type EditedError struct {
	Member string
	Files  []string
}

func (e *EditedError) Error() string {
	return fmt.Sprintf("%s has a change that the directory lacks, but %s was also edited on that host", e.Member, strings.Join(e.Files, " and "))
}

// checkEditedHosts fails if the cluster's latest change exists only on hosts that also have local edits.
func (j *Job) checkEditedHosts() error {
	for _, h := range j.targets {
		if edits := j.edits(h); len(edits) > 0 && !j.Dir.Lineage().Knows(h.files.Edition) {
			return &EditedError{Member: h.Name, Files: edits}
		}
	}
	return nil
}

// refresh rebuilds the directory from sources.
func (j *Job) refresh(sources []setup.Source, now time.Time) error {
	truth, err := setup.Combine(j.Dir.Name, sources, now)
	if err != nil {
		return err
	}
	mergeKeys(truth, sources)
	if reinstated := truth.Reinstated(); len(reinstated) > 0 {
		return &RefusedError{bundle.CodeEditedFile, "an edit on a host brings back " + credential.Describe(reinstated) + ", which was revoked; undo that edit"}
	}

	r, err := setup.PlanRefresh(setup.Options{Path: j.Dir.Path, Name: j.Dir.Name}, truth)
	if err != nil {
		return err
	}

	r.KeepRevocations()
	if err := rotation.CheckRefresh(r); err != nil {
		return err
	}

	var notes []string
	if j.RosterErr == nil {
		notes, err = r.FollowRoster(j.Roster, now)
	}
	if err := errors.Join(err, r.Complete(now)); err != nil {
		return err
	}
	outcome := " was outdated, and has been refreshed from the hosts"
	if j.DryRun {
		outcome = " is outdated, and would be refreshed from the hosts"
	}
	notes = slices.Concat([]string{j.Dir.Path + outcome}, remarksOn(r, truth), notes)

	j.Tx = r.Tx
	j.Dir = r.Dir
	if j.DryRun {
		r.Preview()
	} else {
		if err := r.Write(); err != nil {
			return err
		}
		if _, err := rotation.Reconcile(r.Tx); err != nil {
			return err
		}
	}

	if aside := r.Aside(); aside != "" {
		notes = append(notes, "its previous files are in "+aside+"; do not copy them back, because they may contain revoked keys")
	}
	for _, note := range notes {
		j.Note(note)
	}
	return nil
}

// remarksOn returns warnings about effects of r that the operator may not expect.
func remarksOn(r *setup.Refresh, truth *setup.Truth) (notes []string) {
	if truth.Merged {
		notes = append(notes, "warning: the hosts have changes that were made independently of each other; every revocation is kept, "+
			"and the settings come from "+truth.Member.Name)
	}
	if r.DropsBundles() {
		notes = append(notes, "warning: the latest bundles from "+r.Path+" are on none of the hosts that were read; their API key revocations "+
			"are kept, but you have to repeat any other change that they contained")
	}
	for _, grant := range r.Unrevoked() {
		command := rotation.Replacing(grant).Command() + " --install"
		notes = append(notes, "warning: the hosts still accept "+grant.What+"; to revoke it, run "+command)
	}
	return notes
}
