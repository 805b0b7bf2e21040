package bundle

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
)

// ConflictError codes.
const (
	CodeOtherMember   = "other_member"
	CodeOlderBundle   = "older_bundle"
	CodeStaleBundle   = "stale_bundle"
	CodeEditedFile    = "edited_file"
	CodeNoCertificate = "no_certificate"
	CodeFileElsewhere = "file_elsewhere"
)

// ConflictError reports that a bundle was refused because it would overwrite something important.
type ConflictError struct{ Code, Detail string }

func (e *ConflictError) Error() string { return e.Detail }

// Installation is a plan for installing a bundle in a directory. Plan creates it, and Apply carries it out.
type Installation struct {
	Dir     string
	Bundle  *Bundle  // its manifest is the one that the host will store
	Changed []string // the files whose content changes
	Kept    []string // the files that were edited on the host, and that the bundle does not change

	// Fresh is set if the directory contains no files from this cluster, and so may have no record of its
	// revocations.
	Fresh bool
	// Gains is set if the member would accept a credential that it does not accept now.
	Gains bool
	// Revokes is set if the member would stop accepting a credential or a role.
	Revokes bool
	// Regained lists the credentials that the member would accept again because a local edit is overwritten.
	Regained []credential.Grant
	// Revived lists the credentials in another cluster's bundle that were previously revoked on this host.
	Revived []credential.Grant
	// LostNames lists the names that the member's certificate would no longer cover.
	LostNames []string
	// KeepsRenewal is set if the member keeps its certificate because the bundle's predates its last renewal.
	// Shortens is set if the new certificate expires sooner than the current one. The expiry fields refer to
	// the host's and the bundle's certificates.
	KeepsRenewal, Shortens   bool
	OwnExpiry, OfferedExpiry time.Time
	// Reconfigures is set if the settings change in a way that requires a restart.
	Reconfigures bool

	paths    map[string]string // see followLayout
	discards bool              // an edit is overwritten
	hearing  judge.Case        // the judge's input, without the members' reports
}

// host is the state of a host's directory before an installation.
type host struct {
	Manifest
	files map[string][]byte // see readCurrent

	installed bool // it has a manifest
	byHand    bool // it has no manifest, but belongs to an adopted cluster
}

// Plan works out how b would be installed in dir, without changing anything. It returns a *ConflictError if
// the bundle is refused. With overwrite, the bundle replaces whatever is there, unless that would undo a
// revocation.
func Plan(dir string, b *Bundle, overwrite bool) (*Installation, error) {
	in := &Installation{Dir: dir, Bundle: b.clone()}
	h, err := in.readHost(overwrite)
	if err != nil {
		return nil, err
	}

	ours := h.installed && h.Origin == b.Origin
	in.Fresh = !ours && !h.byHand
	fileConflict := in.chooseFiles(h, overwrite)
	in.weigh(h, overwrite)

	var ownerConflict error
	if !overwrite {
		ownerConflict = in.checkOwner(h)
	}

	// Report staleness first, because the other conflicts suggest --overwrite, which would not help. The
	// exception is another member's older bundle: "start" continues after an older bundle, so the owner
	// conflict must win.
	if refusal := in.Judge(nil, nil); refusal != nil && (refusal.Reason != judge.Older || ownerConflict == nil) {
		return nil, &ConflictError{CodeOf(refusal), refusal.Detail}
	}
	if err := cmp.Or(ownerConflict, fileConflict, in.checkPaths()); err != nil {
		return nil, err
	}
	return in, nil
}

// readHost reads the directory. With overwrite, a corrupt manifest is treated as missing.
func (in *Installation) readHost(overwrite bool) (host, error) {
	manifest, err := Installed(in.Dir)
	if err != nil && !overwrite && !errors.Is(err, fs.ErrNotExist) {
		return host{}, err
	}

	h := host{Manifest: manifest, installed: err == nil}
	h.files, err = in.readCurrent()
	if err != nil {
		return host{}, err
	}

	// Treat a host that was set up by hand as if its files had come from a bundle. Every host has its own
	// certificate.
	h.byHand = !h.installed && in.Bundle.Adopted != nil && h.files[Settings] != nil
	if h.byHand {
		h.Manifest = Manifest{Sums: maps.Clone(in.Bundle.Adopted)}
		h.Sums[Certificate] = sum(h.files[Certificate])
	}
	return h, nil
}

// InUse returns the manifest installed in dir, together with the member's current files. The error wraps
// fs.ErrNotExist if no bundle is installed.
func InUse(dir string) (*Bundle, error) {
	manifest, err := Installed(dir)
	if err != nil {
		return nil, err
	}

	in := &Installation{Dir: dir, Bundle: &Bundle{Manifest: manifest}}
	in.Bundle.Files, err = in.readCurrent()
	return in.Bundle, err
}

// readCurrent returns the files that the member currently uses, omitting any that do not exist.
func (in *Installation) readCurrent() (map[string][]byte, error) {
	current := map[string][]byte{}
	for _, name := range slices.Concat([]string{Settings}, Files(), []string{PrivateKey}) {
		content, err := os.ReadFile(in.path(name))
		if errors.Is(err, fs.ErrNotExist) {
			content = nil
		} else if err != nil {
			return nil, err
		} else {
			current[name] = append([]byte{}, content...) // An empty file is not nil.
		}

		if name == Settings && in.Bundle.Adopted != nil {
			if content == nil {
				content = in.Bundle.Files[Settings]
			}
			in.followLayout(content)
		}
	}
	return current, nil
}

// chooseFiles sets Changed and Kept, and returns the first conflict. Conflicting files are in neither list.
func (in *Installation) chooseFiles(h host, overwrite bool) (conflict error) {
	b := in.Bundle
	for _, name := range Files() {
		replaces := overwrite
		if name == Certificate {
			keeps, err := in.keepsCertificate(h.files, overwrite)
			if err != nil {
				conflict = cmp.Or(conflict, err)
				continue
			}
			if keeps {
				b.Sums[name] = cmp.Or(h.Sums[name], sum(h.files[name]))
				continue
			}
			replaces = overwrite || b.Spare
		}

		content, exists := h.files[name]
		switch has := sum(content); {
		case exists && has == b.Sums[name]:
		case !exists, has == h.Sums[name], slices.Contains(b.Absorbed, h.editOf(content)):
			in.Changed = append(in.Changed, name)
		case replaces:
			in.Changed = append(in.Changed, name)
			in.discards = in.discards || name != Certificate
		case b.Sums[name] == h.Sums[name], name == Settings && b.sameSettingsAs(h.Manifest):
			in.Kept = append(in.Kept, name)
		default:
			var edited error = &ConflictError{CodeEditedFile, in.path(name) + " was written or edited on this host, and the bundle contains a different version of it"}
			conflict = cmp.Or(conflict, edited)
		}
	}
	return conflict
}

// sameSettingsAs reports whether m and previous have the same settings, ignoring comments and the member
// list.
func (m Manifest) sameSettingsAs(previous Manifest) bool {
	if previous.SettingsSum != "" {
		return m.SettingsSum == previous.SettingsSum
	}
	return m.FormerSettings != "" && m.FormerSettings == previous.Sums[Settings]
}

// weigh determines how the changed files affect the member, and records that in the judge's input.
func (in *Installation) weigh(h host, overwrite bool) {
	next := maps.Clone(h.files)
	for _, name := range in.Changed {
		next[name] = in.Bundle.Files[name]
	}
	before := credential.Parse(h.files[Authorities], h.files[PeerKeys], h.files[APIKeys])
	after := credential.Parse(next[Authorities], next[PeerKeys], next[APIKeys])
	gains := after.Beyond(before)

	in.Gains = len(gains) > 0
	in.Revokes = !in.Fresh && len(before.Beyond(after)) > 0
	in.Reconfigures = in.reconfigures(h.files[Settings], next[Settings])
	in.weighCertificate(h)
	in.noteRevocations(h, before, after)

	in.hearing = judge.Case{Purpose: judge.Update, Overwrite: overwrite, Bundle: in.Bundle.ToJudge("this bundle")}
	if in.Fresh {
		in.hearing.Purpose = judge.NewHost
		in.Revived = credential.Among(after.AccessBeyond(before), h.Revoked)
		return
	}

	if h.installed {
		in.hearing.Host = &judge.Host{Dir: in.Dir, Version: h.place(), Revoked: h.Revoked, Gains: gains}
	}
	if in.discards {
		in.Regained = after.CredentialsBeyond(before)
	}
}

// reconfigures reports whether changing the settings from current to next requires a restart. The member list
// is ignored once the member has data, because its roster supersedes that list.
func (in *Installation) reconfigures(current, next []byte) bool {
	if !bytes.Equal(memberlist.Rest(current), memberlist.Rest(next)) {
		return true
	}

	dataDir := StartedWith(in.Dir)
	if dataDir != "" && HasData(dataDir) {
		return false
	}
	listed, err := memberlist.Paste(current, next)
	return err != nil || !bytes.Equal(listed, current)
}

// Declare writes the full member list into the settings, including members that were added later, so that
// they can all bootstrap a new cluster. It does nothing if this member is not in that list.
func (in *Installation) Declare() error {
	b := in.Bundle
	if _, listed := memberlist.Find([]byte(b.List), b.Member.Name); !listed {
		return nil
	}

	settings := b.Files[Settings]
	changed := slices.Contains(in.Changed, Settings)
	current, err := os.ReadFile(in.path(Settings))
	if err != nil && !changed {
		return err
	}
	if !changed {
		settings = current
	}

	declared, err := memberlist.Paste(settings, []byte(b.List))
	if err != nil {
		return fmt.Errorf("%s: %w", in.path(Settings), err)
	}
	if b.Sums[Settings] == sum(settings) { // Otherwise the file still counts as edited.
		b.Sums[Settings] = sum(declared)
	}
	if b.Files == nil {
		b.Files = map[string][]byte{}
	}
	b.Files[Settings] = declared
	b.Joins = false

	in.Changed = slices.DeleteFunc(in.Changed, func(name string) bool { return name == Settings })
	if !bytes.Equal(declared, current) {
		in.Changed = append(in.Changed, Settings)
	}
	in.Reconfigures = in.reconfigures(current, declared)
	return nil
}
