package setup

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/daemon/auth"
)

func archiveOf(files map[string]string) []byte {
	var out bytes.Buffer
	archive := tar.NewWriter(&out)
	for name, content := range files {
		err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content))})
		must(0, err)
		must(archive.Write([]byte(content)))
	}
	must(0, archive.Close())
	return out.Bytes()
}

// hostByHand writes the files of a member that was set up without bundles, with its own names for them.
func hostByHand(t *testing.T, a *Authority, host string) (dir string, files map[string]string) {
	t.Helper()
	dir = t.TempDir()
	pair := string(must(a.Issue(must(bundle.ParseMember(host)), time.Now(), DefaultLifetime)))
	key := strings.Index(pair, "-----BEGIN PRIVATE")
	files = map[string]string{
		bundle.Settings: "members:\n  - {name: a, grpc_addr: 'a:9600', http_addr: 'a:9500'}\n  - {name: b, grpc_addr: 'b:9600', http_addr: 'b:9500'}\n" +
			"auth: {key_file: keys.txt}\ntls: {cert_file: tls/" + host + ".crt, key_file: " + dir + "/tls/own.key, ca_file: tls/root.crt}\n",
		"keys.txt":             "shop read 0123456789abcdef0001\non-call read,write,operate 0123456789abcdef0002\n",
		"tls/" + host + ".crt": pair[:key], "tls/own.key": pair[key:], "tls/root.crt": string(a.Trust()),
	}

	check(t, os.Mkdir(filepath.Join(dir, "tls"), 0o700))
	for name, content := range files {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir, files
}

func refreshFrom(t *testing.T, path string, s Source) *Refresh {
	t.Helper()
	r := must(PlanRefresh(Options{Path: path, Name: "prod"}, must(Combine("prod", []Source{s}, time.Now()))))
	check(t, r.Complete(time.Now()))
	check(t, r.Write())
	return r
}

func installOn(t *testing.T, d *Tx, member, dir string) *bundle.Installation {
	t.Helper()
	in := must(bundle.Plan(dir, must(bundle.Read(bytes.NewReader(must(os.ReadFile(d.BundlePath(member)))))), false))
	check(t, in.Apply(bundle.NoGroup))
	return in
}

func TestRefresh_AdoptsHostsWithTheirOwnFileNames(t *testing.T) {
	t.Parallel()
	own := must(NewAuthority("own", time.Now()))
	a, files := hostByHand(t, own, "a")
	b, _ := hostByHand(t, own, "b")

	inArchive := map[string]string{}
	for name, content := range files {
		inArchive["etc/tidal/"+name] = content
	}
	d := refreshFrom(t, filepath.Join(t.TempDir(), "prod"), must(ReadSource("-", bytes.NewReader(archiveOf(inArchive))))).Tx
	if d.OperatorKey() != "0123456789abcdef0002" {
		t.Errorf("the operator has the key %q", d.OperatorKey())
	}

	_, err := bundle.Plan(a, must(d.Bundle(d.Members[1])), false)
	if conflict, ok := errors.AsType[*bundle.ConflictError](err); !ok || conflict.Code != bundle.CodeOtherMember {
		t.Errorf("the bundle of b on the host of a: %v", err)
	}
	if in := installOn(t, d, "b", b); in.Reconfigures || !slices.Equal(in.Changed, []string{bundle.PeerKeys, bundle.OperatorKey}) {
		t.Errorf("the first bundle changes %q, and needs a restart: %t", in.Changed, in.Reconfigures)
	}

	// New credentials arrive where the member reads them.
	check(t, d.SetAuthority(own))
	d.PutCertificate("b", must(d.NewCertificate(d.Members[1], "", []string{"renewed"}, time.Now())))
	d.Put(bundle.APIKeys, []byte("on-call operate 0123456789abcdef0002\n"))
	check(t, d.Publish())
	installOn(t, d, "b", b)

	tls := auth.TLSFiles{Cert: b + "/tls/b.crt", Key: b + "/tls/own.key", CA: b + "/tls/root.crt", Hosts: []string{"b", "renewed"}}
	if problems := tls.Check(); len(problems) > 0 || strings.Contains(string(must(os.ReadFile(b+"/keys.txt"))), "shop") {
		t.Errorf("the member still has the former files: %v", problems)
	}
}

func TestRefresh_LosesNoEditAndNoKeyOfAnAuthority(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a", "b")
	host := t.TempDir()
	installOn(t, d, "a", host)

	edited := append(must(d.Read(bundle.APIKeys)), "draft read 0123456789abcdef0001\n"...)
	check(t, d.Write(bundle.APIKeys, edited))
	r := refreshFrom(t, d.Path, must(ReadSource(host, nil)))
	if kept := must(os.ReadFile(filepath.Join(r.Aside(), bundle.APIKeys))); !bytes.Equal(kept, edited) || bytes.Equal(must(d.Read(bundle.APIKeys)), edited) {
		t.Errorf("it has set aside %q", kept)
	}
	if in := installOn(t, r.Tx, "a", host); len(in.Changed) > 0 || !r.HasAuthority() {
		t.Errorf("the next bundle changes %q, and the directory has its authority: %t", in.Changed, r.HasAuthority())
	}
	if again := refreshFrom(t, d.Path, must(ReadSource(host, nil))); again.Aside() != "" {
		t.Errorf("a current directory has set files aside in %s", again.Aside())
	}
}

func TestCombine_KeepsARevocationByHand(t *testing.T) {
	t.Parallel()
	const stolen = "stolen read 0123456789abcdef0001\n"
	d := create(t, nil, "a", "b")
	keys := string(d.Written(bundle.APIKeys))
	d.Put(bundle.APIKeys, []byte(keys+stolen))
	check(t, d.Publish())

	a, b := t.TempDir(), t.TempDir()
	installOn(t, d, "a", a)
	check(t, os.WriteFile(filepath.Join(a, bundle.APIKeys), []byte("# at night\n"+keys), 0o600))
	d.Put(bundle.APIKeys, []byte(keys+stolen+"new read 0123456789abcdef0002\n"))
	check(t, d.Publish())
	installOn(t, d, "b", b)

	truth := must(Combine("prod", []Source{must(ReadSource(a, nil)), must(ReadSource(b, nil))}, time.Now()))
	r := must(PlanRefresh(Options{Path: d.Path, Name: "prod"}, truth))
	check(t, errors.Join(r.Complete(time.Now()), r.Write()))
	for member, host := range map[string]string{"a": a, "b": b} {
		installOn(t, r.Tx, member, host)
		if got := string(must(os.ReadFile(filepath.Join(host, bundle.APIKeys)))); got != keys {
			t.Errorf("%s has the keys %q", member, credential.KeyFile(got).Names())
		}
	}
}

// Adding a member makes no new edition, so either operator's member list can look like the newer one.
func TestRefresh_ListsTheMemberThatItsFilesComeFrom(t *testing.T) {
	t.Parallel()
	ann := create(t, nil, "a", "b")
	first := t.TempDir()
	installOn(t, ann, "a", first)
	bob := refreshFrom(t, filepath.Join(t.TempDir(), "prod"), must(ReadSource(first, nil)))

	add := func(d *Tx, name string) {
		m := must(bundle.ParseMember(name))
		check(t, d.Add(m, must(ann.NewCertificate(m, "", nil, time.Now()))))
		check(t, d.Publish())
	}
	add(ann, "c")
	add(bob.Tx, "d")
	add(bob.Tx, "e")

	host := t.TempDir()
	installOn(t, ann, "c", host)
	r := refreshFrom(t, bob.Path, must(ReadSource(host, nil)))

	for _, name := range []string{"a", "b", "c", "d", "e"} {
		if _, listed := r.Member(name); !listed {
			t.Errorf("the directory does not list %s", name)
		}
	}
	if !slices.Contains(r.record.Later, "c") {
		t.Errorf("the members that were added later are %q, want c among them", r.record.Later)
	}
}

// The earlier version has recorded neither the revocation, nor from which files the bundle on the host descends.
func TestRefresh_NamesAKeyFromTheBundleOfAnEarlierVersion(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a")
	host := t.TempDir()
	installOn(t, d, "a", host)

	source := must(ReadSource(host, nil))
	source.Lineage = edition.Lineage{}
	source.Serial = 9
	source.Convert()
	source.Files[bundle.APIKeys] = append(source.Files[bundle.APIKeys], "temp read 0123456789abcdef0001\n"...)

	r := must(PlanRefresh(Options{Path: d.Path, Name: "prod"}, must(Combine("prod", []Source{source}, time.Now()))))
	if named := r.Unexplained(); len(named) != 1 || named[0].What != "the API key temp" {
		t.Errorf("the refresh names %+v", named)
	}
}

func TestPlan_NoticesACertificateThatEndsSooner(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a")
	host := t.TempDir()
	installOn(t, d, "a", host)

	first := d.Written(CertificateFile("a"))
	renewed := must(d.NewCertificate(d.Members[0], "", nil, time.Now().Add(time.Minute)))
	for i, certificate := range [][]byte{renewed, first} {
		d.PutCertificate("a", certificate)
		check(t, d.Publish())
		if got, want := installOn(t, d, "a", host).Shortens, i == 1; got != want {
			t.Errorf("certificate %d ends sooner: %t, want %t", i, got, want)
		}
	}
}

// An operator who copies a backup over the directory must not have its revoked keys taken for edits.
func TestOpen_RefusesTheFilesOfTwoCopies(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a")
	older := must(d.Read(StateFile))
	check(t, d.WriteBundles())
	check(t, d.Write(StateFile, older))

	if _, err := Begin(d.Path); !errors.Is(err, ErrNeedsRefresh) {
		t.Errorf("got %v", err)
	}
	refreshFrom(t, d.Path, must(ReadSource(d.BundlePath("a"), nil)))
	must(Begin(d.Path))
}

func TestPublish_UndoesNoChangeOfAnotherCommand(t *testing.T) {
	t.Parallel()
	first := create(t, nil, "a")
	second := must(Begin(first.Path))
	check(t, first.Publish())
	if err := second.Publish(); err == nil || !strings.Contains(err.Error(), "in the meantime") {
		t.Errorf("got %v", err)
	}
}

func FuzzReadSource(f *testing.F) {
	f.Add(archiveOf(map[string]string{"./tidal.yaml": "auth: {key_file: /etc/k}\nmembers: [{name: a}]", "./k": "0123456789abcdef"}))
	f.Add(archiveOf(map[string]string{"tidal.yaml": "", "member.json": `{"origin":"x"}`}))
	f.Fuzz(func(t *testing.T, archive []byte) {
		s, err := ReadSource("-", bytes.NewReader(archive))
		if err != nil {
			return
		}
		if truth, err := Combine("prod", []Source{s, s}, time.Now()); err == nil && (truth.Origin == "" || truth.Edition == "") {
			t.Errorf("the files have no origin or no edition: %+v", truth.Manifest)
		}
	})
}
