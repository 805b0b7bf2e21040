package setup

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Refresh is a cluster directory that has been rebuilt from hosts' files but not yet written.
type Refresh struct {
	*Tx
	// Former is the existing directory at the same path, or nil if there is none. Its record is empty if it
	// could not be read.
	Former *Tx

	truth     *Truth
	authority *Authority // nil if the CA's key is unavailable
}

// PlanRefresh builds a directory from t's files and member list, without writing anything. It uses only the
// Path, Name, Lifetime, CAFile and CAKeyFile fields of o. If the path holds an outdated directory for the
// same cluster, its CA is kept.
func PlanRefresh(o Options, t *Truth) (*Refresh, error) {
	path, err := filepath.Abs(o.Path)
	if err != nil {
		return nil, err
	}
	r := &Refresh{truth: t}
	if err := bundle.CheckName("cluster", o.Name); err != nil {
		return nil, err
	}
	if err := r.openFormer(path); err != nil {
		return nil, err
	}

	former := cmp.Or(r.Former, &Tx{Dir: &Dir{}})
	r.Tx = &Tx{Dir: &Dir{
		Path: path, Version: stateVersion, Name: cmp.Or(t.Cluster, o.Name), Origin: t.Origin, CreateUntil: t.CreateUntil,
		Serial:        max(t.Serial, former.Serial),
		LifetimeHours: cmp.Or(int64(o.Lifetime/time.Hour), t.LifetimeHours, former.LifetimeHours, int64(DefaultLifetime/time.Hour)),
		record:        record{Lineage: t.Lineage, Traits: t.Traits, Revoked: t.Revoked, Files: map[string][]byte{}},
	}}
	for _, name := range bundle.SharedFiles() {
		r.record.Files[name] = t.Files[name]
		r.stage(name, t.Files[name])
	}
	for _, certificate := range t.certificates {
		r.KnowIssuers(certificate)
	}

	if err := r.takeList(); err != nil {
		return nil, err
	}

	// The hosts may not have received a removal that the existing directory has recorded.
	r.record.Removals = t.Removals.Merge(former.Removals()...)
	if err := r.dropRemoved(); err != nil {
		return nil, err
	}
	return r, r.chooseAuthority(o)
}

func (r *Refresh) openFormer(path string) error {
	if checkEmpty(path) == nil {
		return nil
	}

	stored, err := openState(path)
	if err != nil {
		return fmt.Errorf("%s %w", path, ErrExists)
	}
	if stored.Origin != r.truth.Origin {
		return fmt.Errorf("%s belongs to another cluster; it %w", path, ErrExists)
	}

	former := &Tx{Dir: stored}
	if former.loadRecord() != nil { // A refresh is how an unreadable record is repaired.
		former.record = record{}
	}
	former.before = former.inFiles()
	r.Former = former
	return nil
}

// takeList sets r.Members from the most recent member list available.
func (r *Refresh) takeList() error {
	t := r.truth
	list := []byte(t.List)

	// Hosts get a changed list only with their next bundles, so a directory that descends from their edition
	// may have a newer one.
	if f := r.Former; f != nil && f.record.Knows(t.Edition) && f.Serial > t.Serial {
		var err error
		list, err = withOwnEntry(f.Written(bundle.Settings), t)
		if err != nil {
			return err
		}

		r.record.Later = slices.Clone(f.record.Later)
		if slices.Contains(t.Later, t.Member.Name) {
			r.markLater(t.Member.Name)
		}
	}
	if len(list) > 0 {
		if err := r.Edit(bundle.Settings, func(text []byte) ([]byte, error) { return memberlist.Paste(text, list) }); err != nil {
			return err
		}
	}

	entries, err := memberlist.Entries(r.Written(bundle.Settings))
	if err != nil {
		return fmt.Errorf("%s: %w", bundle.Settings, err)
	}
	for _, e := range entries {
		r.Members = append(r.Members, bundle.Member{Name: e.Name, HTTPAddr: e.HTTPAddr, GRPCAddr: e.GRPCAddr})
	}

	// Hosts set up by an earlier version have only the list from init, which may omit their own member or
	// give its previous address.
	if len(list) == 0 && r.Former != nil {
		r.Members = slices.Clone(r.Former.Members)
	} else if len(list) == 0 && t.Member.Name != "" {
		r.Members = append(slices.DeleteFunc(r.Members, func(m bundle.Member) bool { return m.Name == t.Member.Name }), t.Member)
	}
	if len(r.Members) == 0 {
		return errors.New(bundle.Settings + " lists no members")
	}

	r.followMembers()
	return r.followScheme()
}

// withOwnEntry returns list with the member whose files t has, which another operator may have added.
func withOwnEntry(list []byte, t *Truth) ([]byte, error) {
	own, isKnown := memberlist.Find([]byte(t.List), t.Member.Name)
	if _, isListed := memberlist.Find(list, t.Member.Name); isListed || !isKnown {
		return list, nil
	}
	return memberlist.Set(list, own)
}

// chooseAuthority selects the CA given in o, or else a CA from the existing directory that the members still
// trust.
func (r *Refresh) chooseAuthority(o Options) (err error) {
	trusted := certificatesIn(r.Written(bundle.Authorities))
	isTrusted := func(a *Authority) bool {
		return slices.ContainsFunc(a.Chain, func(c *x509.Certificate) bool { return slices.ContainsFunc(trusted, c.Equal) })
	}
	if o.CAFile != "" {
		r.authority, err = LoadAuthority(o.CAFile, o.CAKeyFile)
		if err == nil && !isTrusted(r.authority) {
			return fmt.Errorf("the members do not trust the CA in %s, which may have been retired; pass the current one, or none", o.CAFile)
		}
		return err
	}

	r.authority = r.truth.generated
	if r.Former == nil {
		return nil
	}

	current, _ := r.Former.Authority() // Either may be absent.
	next, _ := LoadAuthority(r.File(NextAuthorityCert), r.File(NextAuthorityKey))
	own := certificatesIn(r.truth.Files[bundle.Certificate])
	for _, a := range []*Authority{current, next} {
		if a == nil || !isTrusted(a) {
			continue
		}

		// A rotation's new CA must not sign until the clients trust it. If it signed the host's certificate,
		// they do.
		hasSigned := len(own) > 0 && issuerOf(own[0], a.Chain[:1]) != nil
		if hasSigned || a == current {
			r.authority = a
		}
	}

	// A user-supplied CA key may be kept offline.
	if stored := r.Former.StoredAuthority(); r.authority == nil && stored != nil && isTrusted(&Authority{Chain: certificatesIn(stored.Chain)}) {
		r.OwnKey = stored.OwnKey
	}
	return nil
}

// Preview stands in for Write in a dry run. r.Authority then returns the CA that Write would store, and
// not the one in the outdated files.
func (r *Refresh) Preview() {
	r.previewsAuthority = r.OwnKey == "" // A key that is kept offline stays as it is.
	r.previewedAuthority = r.authority
}

// Source returns the member whose files the directory is built from.
func (r *Refresh) Source() bundle.Member { return r.truth.Member }

// HasAuthority reports whether the directory can issue certificates.
func (r *Refresh) HasAuthority() bool { return r.authority != nil || r.OwnKey != "" }

// IsBehindFormer reports whether the existing directory has written bundles that supersede the hosts' files.
func (r *Refresh) IsBehindFormer() bool {
	return r.Former != nil && slices.Contains(r.Former.record.Replaces, r.record.Edition)
}

// DropsBundles reports whether the existing directory's bundles have different keys or settings, and are not
// in the hosts' lineage. Unless IsBehindFormer is true, they may just be outdated bundles from a version
// without editions.
func (r *Refresh) DropsBundles() bool {
	if r.Former == nil || r.Former.record.Edition == "" || r.record.Knows(r.Former.record.Edition) {
		return false
	}
	return slices.ContainsFunc(bundle.SharedFiles(), func(name string) bool { return !bytes.Equal(r.Written(name), r.Former.Written(name)) })
}

// KeepRevocations removes the API keys and roles that the existing directory has revoked in bundles that the
// hosts lack, and returns them. Call it before Complete.
func (r *Refresh) KeepRevocations() []credential.Grant {
	if r.Former == nil {
		return nil
	}
	r.record.Revoked = slices.Concat(r.Former.record.Revoked, r.record.Revoked)

	keys := credential.KeyFileOf(r.Written(bundle.APIKeys))
	revoked := r.Unrevoked()

	// If the operator's own key is being rotated, leave its revocation to the rotation, because the hosts
	// send that key too.
	revoked = slices.DeleteFunc(revoked, func(g credential.Grant) bool { return !keys.Without([]string{g.ID}).Has(r.OperatorKey()) })

	valid := keys.Without(credential.IDs(revoked))
	if valid == keys {
		return nil
	}

	before := r.inFiles()
	r.Put(bundle.APIKeys, []byte(valid))
	r.record.Lineage = r.record.Next()
	r.record.Revoked = bundle.Revoke(r.record.Revoked, before, r.inFiles())
	return before.CredentialsBeyond(r.inFiles())
}

// Unrevoked returns the credentials and roles that the dropped bundles revoked, and that the hosts still
// have. After KeepRevocations, only those remain that need a rotation: peer keys, CAs and the operator's key.
func (r *Refresh) Unrevoked() []credential.Grant {
	switch {
	case !r.DropsBundles():
		return nil
	case r.IsBehindFormer():
		return r.inFiles().AccessBeyond(r.Former.before)
	}
	return r.Former.Returning(r.inFiles()) // The hosts may have further keys from another operator.
}

// Unexplained returns the credentials and roles, other than the Unrevoked ones, that the directory gains when
// it drops bundles. Another operator may have added them, or an earlier version may have revoked them without
// keeping a record.
func (r *Refresh) Unexplained() []credential.Grant {
	if !r.DropsBundles() {
		return nil
	}

	unrevoked := r.Unrevoked()
	return slices.DeleteFunc(r.inFiles().AccessBeyond(r.Former.before), func(gained credential.Grant) bool {
		return slices.ContainsFunc(unrevoked, func(g credential.Grant) bool { return g.ID == gained.ID })
	})
}

// FollowRoster updates the directory's members to match roster, and returns a message for each difference.
func (r *Refresh) FollowRoster(roster survey.Members, now time.Time) (notes []string, err error) {
	r.NoteCreated(now)
	for _, m := range slices.Clone(r.Members) {
		if _, belongs := roster.Named(m.Name); !belongs {
			notes = append(notes, m.Name+" is not a member of the cluster, so it gets no bundle; if it has yet to join, run tidalctl members add for it")
			err = errors.Join(err, r.Remove(m.Name))
		}
	}

	for _, m := range roster {
		member := bundle.Member{Name: m.Name, HTTPAddr: m.HTTPAddr, GRPCAddr: m.GRPCAddr}
		if listed, ok := r.Member(m.Name); !ok || listed.HTTPAddr != m.HTTPAddr || listed.GRPCAddr != m.GRPCAddr {
			err = errors.Join(err, r.Add(member, nil))
		}
	}

	r.record.Names = union(r.record.Names, sharedNames(roster))
	return notes, errors.Join(err, r.FollowRoles(roster))
}

// sharedNames returns the names that appear in every member's certificate, excluding the members' own hosts.
func sharedNames(roster survey.Members) []string {
	reporting := roster.Reporting()
	if len(reporting) < 2 {
		return nil
	}

	return slices.DeleteFunc(slices.Clone(reporting[0].Setup.Names), func(name string) bool {
		isHost := slices.ContainsFunc(roster, func(m survey.Member) bool { return m.Host() == name })
		return isHost || slices.ContainsFunc(reporting, func(m survey.Member) bool { return !slices.Contains(m.Setup.Names, name) })
	})
}

// Complete assigns the members their spare certificates and validates the directory. Call it after
// FollowRoster.
func (r *Refresh) Complete(now time.Time) error {
	r.record.Spare = nil
	for _, m := range r.Members {
		if err := m.Check(); err != nil {
			return fmt.Errorf("the member %s: %w", m.Name, err)
		}

		name := CertificateFile(m.Name)
		spare := r.spareOf(m, now)
		r.record.Files[name] = spare
		r.stage(name, spare)
		if spare == nil {
			delete(r.staged, name)
			r.obsolete = append(r.obsolete, name)
		}
		r.record.Spare = append(r.record.Spare, m.Name)
	}

	if r.Former != nil {
		for _, m := range r.Former.Members {
			if _, stays := r.Member(m.Name); !stays {
				r.forget(m.Name)
				r.discardFilesOf(m.Name)
			}
		}
	}

	// Keep the hosts' edition, regardless of changes to the list and the spare certificates.
	r.changed = false
	return errors.Join(CheckDistinct(r.Members), r.Check(now))
}

// spareOf returns a certificate with which m could start on a new machine, or nil if there is none.
func (r *Refresh) spareOf(m bundle.Member, now time.Time) []byte {
	trusted := r.Written(bundle.Authorities)
	candidates := slices.Clone(r.truth.certificates)
	if r.authority != nil {
		source := certificateSource{authority: r.authority, lifetime: r.lifetime(), names: r.record.Names, trusted: trusted}
		issued, _ := source.certificate(m, nil, now) // An expired CA yields no certificate.
		candidates = append(candidates, issued)
	}
	if r.Former != nil {
		candidates = append(candidates, r.Former.Written(CertificateFile(m.Name)))
	}

	// Members that share a host are told apart by the subject.
	candidates = slices.DeleteFunc(candidates, func(text []byte) bool {
		if !m.IsNamedIn(text) {
			return true
		}
		subject := certificatesIn(text)[0].Subject.CommonName
		_, ofMember := r.Member(subject)
		return ofMember && subject != m.Name
	})

	// Keep a host's expired certificate, so that a rotation can detect why no member responds.
	for _, text := range candidates {
		ofHost := slices.ContainsFunc(r.truth.certificates, func(own []byte) bool { return bytes.Equal(own, text) })
		if ofHost || m.Verify(text, trusted, now) == nil {
			return text
		}
	}
	return nil
}

// Write writes the directory and its bundles. Any replaced content that existed only in the previous
// directory is saved in the Aside directory.
func (r *Refresh) Write() error {
	if err := os.MkdirAll(r.File(membersDir), 0o700); err != nil {
		return err
	}
	r.stage(gitignoreFile, []byte(gitignore))

	if err := r.keepDrafts(); err != nil {
		return err
	}
	if err := r.refreshHandedOut(); err != nil {
		return err
	}
	if err := r.replaceAuthority(); err != nil {
		return err
	}

	return r.Publish()
}

// keepDrafts backs up any of the operator's files that may never have reached the hosts, so that neither an
// edit nor a key that was given to an application is lost.
func (r *Refresh) keepDrafts() error {
	if r.Former == nil {
		return nil
	}

	shipped := r.Former.record.Edition != "" && r.record.Knows(r.Former.record.Edition)
	for _, name := range bundle.SharedFiles() {
		draft, err := r.Former.Draft(name)
		if err != nil || bytes.Equal(draft, r.Written(name)) || shipped && bytes.Equal(draft, r.Former.Written(name)) {
			continue
		}
		if err := r.keep(name, draft); err != nil {
			return err
		}
	}
	return nil
}

// refreshHandedOut updates the client key files in KeysDir with their keys' current secrets.
func (r *Refresh) refreshHandedOut() error {
	entries, err := os.ReadDir(r.File(KeysDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	keys := credential.KeyFileOf(r.Written(bundle.APIKeys))
	for _, entry := range entries {
		file := filepath.Join(KeysDir, entry.Name())
		text, _ := r.Read(file) // The operator may keep anything here.
		secret := keys.Secrets(strings.TrimSuffix(entry.Name(), ".key"))[""]
		if secret != "" && !keys.Has(keyfile.ClientKey(text)) {
			r.stage(file, []byte(secret+"\n"))
		}
	}
	return err
}

func (r *Refresh) replaceAuthority() error {
	// A CA key that the hosts do not trust may still be the right one, if it is the hosts' copy that is
	// outdated.
	former, _ := r.Read(AuthorityCert)
	stays := r.OwnKey != "" || r.authority != nil && bytes.HasPrefix(former, r.authority.Trust())
	if !stays {
		if err := r.SetAside(AuthorityCert); err != nil {
			return err
		}
		if err := r.SetAside(AuthorityKey); err != nil {
			return err
		}
	}

	if r.authority == nil {
		return nil
	}
	return r.SetAuthority(r.authority)
}

// SetAside moves the named file, if it exists, to the Aside directory.
func (tx *Tx) SetAside(name string) error {
	content, err := tx.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = tx.keep(name, content)
	}
	if err != nil {
		return err
	}
	return tx.Delete(name)
}

// Aside returns the absolute path of the directory that holds the files replaced since Begin, or an empty
// string if there are none.
func (tx *Tx) Aside() string { return tx.aside }

func (tx *Tx) keep(name string, content []byte) (err error) {
	if tx.aside == "" {
		tx.aside, err = os.MkdirTemp(tx.Path, "replaced-"+time.Now().UTC().Format("20060102")+"-")
		if err != nil {
			return err
		}
	}
	return bundle.WriteFile(filepath.Join(tx.aside, name), content, 0o600, bundle.NoGroup)
}

// union concatenates lists, dropping duplicates and preserving order.
func union(lists ...[]string) (all []string) {
	for _, name := range slices.Concat(lists...) {
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}
