package bundle

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
	"github.com/tidaldb/tidal/daemon/durable/owner"
)

// The codes of a ConflictError.
const (
	CodeOtherMember   = "other_member"
	CodeOlderBundle   = "older_bundle"
	CodeStaleBundle   = "stale_bundle"
	CodeEditedFile    = "edited_file"
	CodeNoCertificate = "no_certificate"
	CodeFileElsewhere = "file_elsewhere"
)

// ConflictError refuses a bundle that would overwrite something of value.
type ConflictError struct{ Code, Detail string }

func (e *ConflictError) Error() string { return e.Detail }

// Installation is the effect of a bundle on a directory.
type Installation struct {
	Dir     string
	Bundle  *Bundle  // with the manifest that the host gets
	Changed []string // the files that get another content
	Kept    []string // the files that were edited on the host, and that the bundle does not change

	// Fresh is set if the directory has no files of this cluster, and so may know nothing of its revocations.
	Fresh bool
	// Gains is set if the member would accept a credential that it does not accept now.
	Gains bool
	// Regained are the credentials that the member accepts again, because an edit on this host is overwritten.
	Regained []credential.Grant
	// Revived are the credentials of another cluster's bundle that were revoked on this host before.
	Revived []credential.Grant
	// LostNames are those for which the member's certificate would no longer be valid.
	LostNames []string
	// UndoesRenewal is set if the member gets an older certificate than it has. No edition shows a renewal by an earlier version.
	UndoesRenewal bool
	// Reconfigures is set if the settings change in a way that a running member takes only at a restart.
	Reconfigures bool

	paths    map[string]string // see followLayout
	discards bool              // an edit is overwritten
}

// Plan compares a bundle with a directory, and changes nothing. The error may be a *ConflictError. With overwrite, the bundle replaces
// whatever is there, unless that would undo a revocation.
func Plan(dir string, b *Bundle, overwrite bool) (*Installation, error) {
	previous, err := Installed(dir)
	installed := err == nil
	if !installed && !overwrite && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	in := &Installation{Dir: dir, Bundle: b.clone()}
	current, err := in.readCurrent()
	if err != nil {
		return nil, err
	}

	ours := installed && previous.Origin == b.Origin
	adopts := !installed && b.Adopted != nil && current[Settings] != nil
	in.Fresh = !ours && !adopts
	if adopts {
		previous = b.beforeAdoption(current)
	}

	// This comes first, because the advice of the other refusals needs a later tidalctl.
	if ours || overwrite {
		if err := b.mayReplaceEdition(previous, dir); err != nil {
			return nil, err
		}
	}
	if installed && !overwrite {
		if err := b.mayFollow(previous, dir); err != nil {
			return nil, err
		}
	}
	if adopts && !overwrite && !b.Member.Plain && !b.Member.IsNamedIn(current[Certificate]) {
		return nil, &ConflictError{CodeOtherMember, fmt.Sprintf("%s is not a certificate for %s, and this is the bundle of %s", in.path(Certificate), b.Member.Host(), b.Member.Name)}
	}

	if err := in.chooseFiles(previous, current, overwrite); err != nil {
		return nil, err
	}
	if err := in.weigh(previous, current); err != nil {
		return nil, err
	}
	return in, in.checkPaths()
}

// InUse returns the manifest of a host, with the files as its member has them now. The error wraps fs.ErrNotExist if it has no bundle.
func InUse(dir string) (*Bundle, error) {
	manifest, err := Installed(dir)
	if err != nil {
		return nil, err
	}

	in := &Installation{Dir: dir, Bundle: &Bundle{Manifest: manifest}}
	in.Bundle.Files, err = in.readCurrent()
	return in.Bundle, err
}

// readCurrent returns the files that the member uses now. It lacks those that do not exist.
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

// beforeAdoption returns the manifest that a host which was set up by hand would have, if its files had come from a bundle.
func (m Manifest) beforeAdoption(current map[string][]byte) Manifest {
	previous := Manifest{Sums: maps.Clone(m.Adopted)}
	previous.Sums[Certificate] = sum(current[Certificate]) // Every host has its own.
	return previous
}

// chooseFiles sets Changed and Kept.
func (in *Installation) chooseFiles(previous Manifest, current map[string][]byte, overwrite bool) error {
	b := in.Bundle
	for _, name := range Files() {
		replaces := overwrite
		if name == Certificate && b.Spare {
			keeps, err := in.keepsCertificate(current)
			if err != nil {
				return err
			}
			if keeps {
				b.Sums[name] = cmp.Or(previous.Sums[name], sum(current[name]))
				continue
			}
			replaces = true
		}

		content, exists := current[name]
		switch has := sum(content); {
		case exists && has == b.Sums[name]:
		case !exists, has == previous.Sums[name], slices.Contains(b.Absorbed, previous.editOf(content)):
			in.Changed = append(in.Changed, name)
		case replaces:
			in.Changed = append(in.Changed, name)
			in.discards = in.discards || name != Certificate
		case b.Sums[name] == previous.Sums[name], name == Settings && b.sameSettingsAs(previous):
			in.Kept = append(in.Kept, name)
		default:
			return &ConflictError{CodeEditedFile, in.path(name) + " was written or edited on this host, and the bundle has another version of it"}
		}
	}
	return nil
}

// sameSettingsAs reports whether the settings of two bundles differ at most in their comments and in the list of members.
func (m Manifest) sameSettingsAs(previous Manifest) bool {
	if previous.SettingsSum != "" {
		return m.SettingsSum == previous.SettingsSum
	}
	return m.FormerSettings != "" && m.FormerSettings == previous.Sums[Settings]
}

// weigh finds out what the changed files mean for the member.
func (in *Installation) weigh(previous Manifest, current map[string][]byte) error {
	next := maps.Clone(current)
	for _, name := range in.Changed {
		next[name] = in.Bundle.Files[name]
	}
	before := credential.Parse(current[Authorities], current[PeerKeys], current[APIKeys])
	after := credential.Parse(next[Authorities], next[PeerKeys], next[APIKeys])

	in.Gains = len(after.Beyond(before)) > 0
	in.Reconfigures = in.reconfigures(current[Settings], next[Settings])
	if in.Fresh {
		in.inheritRevocations(previous, before, after)
		return nil
	}

	if in.discards {
		in.Regained = after.CredentialsBeyond(before)
	}
	if slices.Contains(in.Changed, Certificate) && (previous.Member.Name == "" || previous.Member == in.Bundle.Member) {
		in.LostNames = in.lostNames(current[Certificate])
		in.UndoesRenewal = in.undoesRenewal(current[Certificate])
	}
	return in.checkGains(previous, before, after)
}

// reconfigures leaves out the list of members if the member has data, because its roster has taken the place of that list.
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

// Declare gives the settings the whole list of members, also those that were added later, so that all of them can begin a new cluster.
// It does nothing for a member that is not in that list.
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

// Apply writes the files. The members of group may read those that tidald needs; with NoGroup, only the owner may. A member that
// runs takes the credentials within seconds. After an error, Plan and Apply can be repeated.
func (in *Installation) Apply(group int) error {
	if err := makeDir(in.Dir); err != nil {
		return err
	}

	// Only an archive can lack its certificate, so every version of tidalctl can read the manifest of a host.
	in.Bundle.Version = versionWhole
	manifest, err := in.Bundle.encode()
	if err != nil {
		return err
	}

	files := in.Bundle.derived(in.clientCertificate())
	names := slices.Concat(in.Changed, slices.Sorted(maps.Keys(files)), []string{manifestFile})
	maps.Copy(files, in.Bundle.Files)
	files[manifestFile] = manifest
	settings, settingsErr := os.Stat(in.path(Settings))

	// The context of the host names the authorities by their usual path, which a host that was set up by hand may lack.
	usual := filepath.Join(in.Dir, Authorities)
	if _, err := os.Stat(usual); err != nil && files[Authorities] != nil {
		if err := WriteFile(usual, files[Authorities], modeOf(Authorities, group), group); err != nil {
			return err
		}
	}

	// The manifest is last, because it says which versions of the other files the host has.
	for _, name := range names {
		for _, path := range in.targets(name) {
			if err := errors.Join(makeDir(filepath.Dir(path)), WriteFile(path, files[name], modeOf(name, group), group)); err != nil {
				return err
			}
		}
	}

	// A later start tells by the time of the settings whether the member has to restart.
	if settingsErr == nil && slices.Contains(in.Changed, Settings) && !in.Reconfigures {
		return os.Chtimes(in.path(Settings), time.Time{}, settings.ModTime())
	}
	return nil
}

// clientCertificate returns the keys with which the context of the host shows the member's certificate, if the settings ask every client
// for one. Otherwise it is empty.
func (in *Installation) clientCertificate() string {
	settings := in.Bundle.Files[Settings]
	if !slices.Contains(in.Changed, Settings) {
		settings, _ = os.ReadFile(in.path(Settings)) // Without settings, the member does not start.
	}

	if !RequiresClientCertificates(settings) {
		return ""
	}
	return fmt.Sprintf(", cert_file: %q, key_file: %q", in.path(Certificate), in.path(PrivateKey))
}

// makeDir creates a directory that the service can enter, whatever the umask is. It leaves one that exists as it is.
func makeDir(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	if err := owner.MkdirAll(path, 0o755); err != nil {
		return err
	}
	return os.Chmod(path, 0o755)
}

func modeOf(name string, group int) fs.FileMode {
	switch {
	case name == Authorities, name == seedsFile:
		return 0o644
	case group == NoGroup, name == OperatorKey, name == ContextFile:
		return 0o600
	}
	return 0o640
}
