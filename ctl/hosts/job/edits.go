package job

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/settingsfile"
	"github.com/tidaldb/tidal/daemon/auth"
)

// edits returns the files on h with local edits that the directory has not adopted.
func (j *Job) edits(h *host) []string {
	if h.err != nil || h.files.Origin == "" {
		return nil
	}

	absorbed := j.Dir.Shared().Absorbed
	if !slices.ContainsFunc(h.files.Edits(), func(edit string) bool { return !slices.Contains(absorbed, edit) }) {
		return nil
	}
	return slices.DeleteFunc(h.files.Edited(), func(name string) bool { return h.files.Files[name] == nil })
}

// absorbComments lets the bundles overwrite comment-only edits to the settings, on hosts that need new
// values.
func (j *Job) absorbComments() {
	own := j.Dir.Shared()
	own.Seal()

	for _, h := range j.targets {
		if h.err != nil || h.files.Origin == "" || h.files.SettingsSum == own.SettingsSum {
			continue
		}
		if edit := h.files.EditOfComments(); edit != "" && !slices.Contains(own.Absorbed, edit) {
			j.Tx.Absorb([]string{edit})
			j.changed = true
		}
	}
}

// hostToTake returns the host selected by TakeEdits, or nil if there is none or it has no edits.
func (j *Job) hostToTake() *host {
	at := slices.IndexFunc(j.targets, func(h *host) bool { return h.Name == j.TakeEdits && len(j.edits(h)) > 0 })
	if at < 0 {
		return nil
	}
	return j.targets[at]
}

// takeEdits applies one host's local edits to the directory, which must be up to date.
func (j *Job) takeEdits(now time.Time) error {
	h := j.hostToTake()
	if h == nil {
		return nil
	}
	if drafts := j.Tx.Edits(); len(drafts) > 0 {
		detail := "your own edit of " + strings.Join(drafts, " and ") + " in " + j.Dir.Path + " is not in the bundles yet; undo it, or run tidalctl bundle write first"
		return &RefusedError{rotation.CodeUnwritten, detail}
	}

	for _, name := range j.edits(h) {
		content, err := j.withEdit(h, name)
		if err != nil {
			return &RefusedError{bundle.CodeEditedFile, fmt.Sprintf("the edit of %s on %s cannot be adopted: %v; --overwrite discards it", name, h.Name, err)}
		}
		j.Tx.PutOwn(name, content)
	}
	if err := j.Tx.TakeEdits(); err != nil {
		return err
	}

	if returning := j.Tx.Returning(credentialsOf(j.Dir.Shared())); len(returning) > 0 {
		detail := "the edit on " + h.Name + " brings back " + credential.Describe(returning) + ", which was revoked; --overwrite discards it"
		return &RefusedError{bundle.CodeEditedFile, detail}
	}
	if err := j.Dir.Check(now); err != nil {
		return &RefusedError{bundle.CodeEditedFile, fmt.Sprintf("with the edit on %s, a member would not start: %v", h.Name, err)}
	}

	j.Tx.Absorb(h.files.Edits())
	j.changed = true
	return nil
}

// withEdit returns the directory's version of the named file, merged with h's local edit.
//
// A three-way merge is impossible, because a host keeps only a hash of the original. If h has also missed a
// change to the file, an entry that it lacks may have been either missed or deleted. Such entries are kept,
// because applications on the other hosts may depend on them. The exception is a key's collection scope, which
// a merge never widens.
func (j *Job) withEdit(h *host, name string) ([]byte, error) {
	own := j.Dir.Shared()
	own.Seal()
	edited := h.files.Files[name]
	hasMissed := h.files.Sums[name] != own.Sums[name]

	switch {
	case name == bundle.APIKeys:
		return j.withEditedKeys(h, hasMissed)
	case name == bundle.Settings:
		return j.withEditedSettings(h, h.files.SettingsSum != own.SettingsSum)
	case hasMissed:
		return nil, fmt.Errorf("%s has also missed a change to that file", h.Name)
	}
	return edited, nil
}

func (j *Job) withEditedKeys(h *host, hasMissed bool) ([]byte, error) {
	onHost := credential.KeyFileOf(h.files.Files[bundle.APIKeys])
	if _, err := auth.ParseKeys([]byte(onHost)); err != nil {
		return nil, err
	}

	// The host may have been unreachable when a key was revoked, and may have its own secret under that name.
	edited := onHost.Without(j.Dir.Shared().Revoked)
	for _, name := range edited.Names() {
		if j.wasRevoked(name) {
			j.Note("warning: the edit on " + h.Name + " is adopted without the key " + name + ", which was revoked")
			edited = edited.With(name, nil)
		}
	}

	// A file that contains a revoked key may be an old copy that lacks all later changes.
	mayBeOld := hasMissed || edited != onHost
	if !mayBeOld {
		if deleted := apiKeysIn(j.keys()).CredentialsBeyond(apiKeysIn(edited)); len(deleted) > 0 {
			j.Note("warning: the edit on " + h.Name + " revokes " + credential.Describe(deleted) + " on all hosts")
		}
		if gained := apiKeysIn(edited).Beyond(apiKeysIn(edited.NarrowedTo(j.keys()))); len(gained) > 0 {
			return nil, fmt.Errorf("it widens a key that is limited to collections, by adding %s; if that is intended, make the change in %s",
				credential.Describe(gained), j.Dir.File(bundle.APIKeys))
		}
		return []byte(edited), nil
	}

	joined := withMissing(j.keys(), edited).NarrowedTo(edited)
	if lost := apiKeysIn(j.keys()).CredentialsBeyond(apiKeysIn(joined)); len(lost) > 0 {
		j.Note("warning: a key has a narrower scope on " + h.Name + ", so adopting its edit revokes " + credential.Describe(lost) + " on all hosts")
	}
	if kept := apiKeysIn(joined).CredentialsBeyond(apiKeysIn(edited)); len(kept) > 0 {
		j.Note("warning: " + h.Name + " has missed a change to the keys, so only the keys that its edit adds are adopted; all hosts keep " + credential.Describe(kept))
	}
	return []byte(joined), nil
}

func (j *Job) withEditedSettings(h *host, hasMissed bool) ([]byte, error) {
	if j.divertsFiles(h, append(credentialFiles(), bundle.Certificate, bundle.PrivateKey)) {
		return nil, errors.New("it " + diversion)
	}

	// A host's member list omits the members that were added later, so use the directory's.
	own := j.Dir.Written(bundle.Settings)
	edited, err := memberlist.Paste(h.files.Files[bundle.Settings], own)
	if err != nil || !hasMissed {
		return edited, err
	}

	joined, taken, err := settingsfile.Overlay(own, edited)
	if len(taken) > 0 {
		j.Note("warning: " + h.Name + " has missed a change to the settings; all hosts get its values of " + strings.Join(taken, ", ") + ", and keep the others")
	}
	return joined, err
}

const diversion = "refers to different key or certificate files than the bundles do"

// credentialFiles returns the files that determine which credentials a member accepts.
func credentialFiles() []string { return []string{bundle.Authorities, bundle.PeerKeys, bundle.APIKeys} }

// divertsFiles reports whether h's settings point any of the named files to a different path, which bundles
// would not update. This does not apply to an adopted cluster, whose bundles follow the hosts' own paths.
func (j *Job) divertsFiles(h *host, names []string) bool {
	own := bundle.LayoutOf(j.Dir.Written(bundle.Settings))
	theirs := bundle.LayoutOf(h.files.Files[bundle.Settings])
	absolute := func(file string) string {
		if path.IsAbs(file) {
			return path.Clean(file)
		}
		return path.Join(j.Runner.Ways.To(h.Name).Dir, file)
	}

	differs := func(name string) bool { return absolute(own[name]) != absolute(theirs[name]) }
	return j.Dir.Shared().Adopted == nil && slices.ContainsFunc(names, differs)
}

// harmOfEdits describes how h's local edits could undo a revocation, or returns an empty string if they
// cannot. It inspects the files, because a stopped member reports nothing and a running one may accept
// different keys after a restart.
func (j *Job) harmOfEdits(h *host) string {
	// A bundle replaces the other files.
	kept := &bundle.Bundle{Files: map[string][]byte{}}
	for _, name := range j.edits(h) {
		kept.Files[name] = h.files.Files[name]
	}

	if returning := j.Tx.Returning(credentialsOf(kept)); len(returning) > 0 {
		return "an edit on this host contains " + credential.Describe(returning) + ", which was revoked"
	}
	if keys := kept.Files[bundle.APIKeys]; keys != nil {
		if _, err := auth.ParseKeys(keys); err != nil {
			return "its " + bundle.APIKeys + " is invalid, so its member keeps whichever keys it had before"
		}
	}
	if kept.Files[bundle.Settings] != nil && j.divertsFiles(h, credentialFiles()) {
		return "its " + bundle.Settings + " " + diversion
	}
	return ""
}

// failHarmfulEdits marks a host's outcome as failed if it kept an edit that could undo a revocation.
func (j *Job) failHarmfulEdits(outcomes []Outcome) {
	for i, h := range j.targets {
		o := &outcomes[i]
		if len(o.Edited) == 0 || !o.Done() {
			continue
		}

		if harm := j.harmOfEdits(h); harm != "" {
			o.State = Failed
			o.Detail = harm
		}
	}
}

// EditWarnings returns a warning for each host with local edits. It is for commands that install bundles
// without Deliver.
func (j *Job) EditWarnings() (warnings []string) {
	for _, h := range j.targets {
		edited := j.edits(h)
		if len(edited) == 0 {
			continue
		}

		what := cmp.Or(j.harmOfEdits(h), strings.Join(edited, " and ")+" was edited on this host, which refuses changes to that file")
		warnings = append(warnings, fmt.Sprintf("%s: %s; resolve this with tidalctl hosts sync --take-edits %[1]s or --overwrite", h.Name, what))
	}
	return warnings
}

// credentialsOf returns the credentials in b's files, including any that its settings do not use.
func credentialsOf(b *bundle.Bundle) credential.Set {
	return credential.Parse(b.Files[bundle.Authorities], b.Files[bundle.PeerKeys], b.Files[bundle.APIKeys])
}

func apiKeysIn(keys credential.KeyFile) credential.Set {
	return credential.Parse(nil, nil, []byte(keys))
}
