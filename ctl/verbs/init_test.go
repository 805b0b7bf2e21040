package verbs_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/auth/authtest"
	"github.com/tidaldb/tidal/testenv"
)

// machine is the home directory of a user. In command lines, ~ stands for it.
type machine struct {
	t    *testing.T
	home string
}

func newMachine(t *testing.T) machine { return machine{t, t.TempDir()} }

// want runs a command line that must exit with a code and print a text.
func (m machine) want(exit int, text, line string) {
	m.t.Helper()
	io, out, errs := iostreams.Test()
	f := newFactory(m.t, io, nil)
	env := map[string]string{"HOME": m.home, "TIDAL_CONFIG": m.path("etc/tidal.yaml")}
	f.Env = func(name string) string { return env[name] }
	f.Transport = hosts{"a:9500": waitingMember("a")}

	got := ctl.Run(m.t.Context(), f, verbs.All, strings.Fields(strings.ReplaceAll(line, "~", m.home)))
	if all := out.String() + errs.String(); got != exit || !strings.Contains(all, text) {
		m.t.Fatalf("%s: exit %d, want %d with %q:\n%s", line, got, exit, text, all)
	}
}

func (m machine) path(name string) string { return filepath.Join(m.home, name) }

func (m machine) read(name string) []byte {
	m.t.Helper()
	content, err := os.ReadFile(m.path(name))
	if err != nil {
		m.t.Fatal(err)
	}
	return content
}

func (m machine) write(name string, content []byte) {
	m.t.Helper()
	if err := os.WriteFile(m.path(name), content, 0o600); err != nil {
		m.t.Fatal(err)
	}
}

// bundled returns all files of a bundle as one text.
func (m machine) bundled(name string) (all []byte) {
	m.t.Helper()
	b, err := bundle.Read(bytes.NewReader(m.read(name)))
	if err != nil {
		m.t.Fatal(err)
	}
	for _, content := range b.Files {
		all = append(all, content...)
	}
	return all
}

// initializedDir returns the directory of a cluster with the members a, b and c.
func initializedDir(t *testing.T) string {
	t.Helper()
	m := newMachine(t)
	m.want(0, "a.bundle", "init prod a b c --dir ~/prod")
	return m.path("prod")
}

func TestInit_KeepsSecretsPrivateAndOverwritesNothing(t *testing.T) {
	testenv.NeedsLinux(t, "modes of files")
	t.Parallel()
	m := newMachine(t)
	m.want(0, "would get", "init prod a b c --dir ~/prod --dry-run")
	if entries, _ := os.ReadDir(m.home); len(entries) > 0 {
		t.Fatalf("the dry run has written %v", entries)
	}

	m.want(0, "https://c:9500", "init prod a b c --dir ~/prod")
	m.want(0, m.path("prod/operator.key"), "context show")
	paths, _ := filepath.Glob(m.path("prod/*"))
	members, _ := filepath.Glob(m.path("prod/members/*"))
	for _, path := range append(paths, members...) {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("others can read %s: %v, %v", path, info, err)
		}
	}

	key := m.read("prod/authority.key")
	if files := m.bundled("prod/a.bundle"); bytes.Contains(files, key) || bytes.Count(files, []byte("BEGIN PRIVATE KEY")) != 1 {
		t.Error("the bundle has another private key than that of its member")
	}

	m.want(exitcode.Refused, "directory_exists", "init other a --dir ~/prod")
	m.want(exitcode.Refused, "context_exists", "init prod a --dir ~/second")
	if _, err := os.Stat(m.path("second")); err == nil || !bytes.Equal(key, m.read("prod/authority.key")) {
		t.Error("a refused init has written files")
	}
}

func TestInit_IssuesCertificatesForTheRequestedDays(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.want(0, "a.bundle", "init prod a --dir ~/prod --valid-days 7")

	dir, err := setup.Open(m.path("prod"))
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := dir.Certificate("a")
	if err != nil {
		t.Fatal(err)
	}

	const week = 7 * 24 * time.Hour
	if left := time.Until(certificate.NotAfter).Round(24 * time.Hour); left != week {
		t.Errorf("the certificate expires in %s, want %s", left, week)
	}
}

// A hint that names the context in use would start or change the hosts of another cluster.
func TestHints_NameTheContextOfTheDirectory(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.want(0, "next, run tidalctl -c prod hosts start;", "init prod a b c --dir ~/prod")
	m.want(0, "next, run tidalctl -c stage hosts start;", "init stage d e f --dir ~/stage")
	m.want(0, "next, run tidalctl -c prod hosts sync;", "bundle write --dir ~/prod")
	m.want(0, "next, run tidalctl -c prod hosts start g,", "bundle add g --dir ~/prod")
}

// The commands under hosts find the directory by the context, so none of them can reach the cluster of a directory without one.
func TestHints_NameNoHostsForADirectoryWithoutAContext(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newMachine(t)
	m.want(0, "", "init prod a b c --dir ~/prod")
	m.want(0, "", "init stage d e f --dir ~/stage")
	m.want(0, "", "context remove prod")
	m.want(0, "next, copy each bundle to its host", "bundle write --dir ~/prod")
	m.want(0, "next, copy the bundle to g and,", "bundle add g --dir ~/prod")
	m.want(0, "sudo tidalctl -c prod join", "bundle add h --dir ~/prod")
}

// To the members of another cluster, a directory merely looks outdated.
func TestRotate_WarnsOfTheDirectoryOfAnotherCluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newMachine(t)
	m.want(0, "", "init prod a b c --dir ~/prod")
	m.want(0, "", "init stage d e f --dir ~/stage")
	m.want(exitcode.Unreachable, "warning: --dir is the directory of prod, but the current context belongs to stage", "rotate certificates --dir ~/prod --yes")
}

func TestInit_RefusesMistakesBeforeItWrites(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	for args, want := range map[string]string{
		"prod":                                "name the cluster and its hosts",
		"../prod a":                           "invalid cluster name",
		"prod a a":                            "would both use the address a:9500",
		"prod a:9500 b=a:9600":                "would both use the address a:9600",
		"prod db.east db.west":                "would both be named db",
		"prod https://a":                      "without a scheme",
		"prod a --valid-days 0":               "expected 1 to 3650",
		"prod a --ca-file ~/ca.pem":           "needs either --ca-key-file",
		"prod a --certs ~":                    "need --ca-file",
		"db1.example db2.example db3.example": "the first argument must be the cluster's name",
	} {
		m.want(exitcode.Usage, want, "init --dir ~/prod "+args)
	}
	if entries, _ := os.ReadDir(m.home); len(entries) > 0 {
		t.Errorf("refused commands have written %v", entries)
	}
}

func TestInit_TakesAnAuthorityWithItsKey(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newMachine(t)
	own := initializedDir(t)
	authtest.SaveAsPowerShell(t, filepath.Join(own, setup.AuthorityCert), filepath.Join(own, setup.AuthorityKey))
	flags := " --dir ~/prod --ca-file " + own + "/authority.pem --ca-key-file " + own

	m.want(exitcode.Usage, "does not match", "init prod a"+flags+"/members/a.pem")
	m.want(exitcode.Usage, "not a CA", "init prod a --dir ~/prod --ca-file "+own+"/members/a.pem --ca-key-file "+own+"/members/a.pem")
	m.want(0, "a.bundle", "init prod a"+flags+"/authority.key")
	m.want(0, "b.bundle", "bundle add b")

	trusted, err := os.ReadFile(filepath.Join(own, bundle.Authorities))
	if err != nil || !bytes.Equal(trusted, m.read("prod/ca.pem")) {
		t.Errorf("the members do not trust the given authority: %v", err)
	}
	if _, err := os.Stat(m.path("prod/authority.key")); err == nil {
		t.Error("the key of the authority was copied")
	}
}

func TestInit_WarnsOfAnAuthorityThatEndsEarly(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	tenYearsAgo := time.Now().AddDate(0, 0, 2-3650)
	ending, err := setup.NewAuthority("old", tenYearsAgo)
	if err != nil {
		t.Fatal(err)
	}
	if err := (&setup.Dir{Path: m.home}).WriteAuthority(ending, "own.pem", "own.key"); err != nil {
		t.Fatal(err)
	}

	m.want(0, "the CA expires on", "init prod a --dir ~/prod --ca-file ~/own.pem --ca-key-file ~/own.key")
}

func TestInit_WarnsOfLocalhostBesideOtherHosts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newMachine(t)
	m.want(0, "addresses", "init prod localhost b c --dir ~/prod --dry-run")
	m.want(0, "warning: the member at b:9600 cannot reach localhost:9600", "init prod localhost b c --dir ~/prod")

	m.want(0, "a.bundle", "init stage a b c --dir ~/stage")
	m.want(0, "cannot reach 127.0.0.1:9600", "bundle add d=127.0.0.1 -o json")
}

func TestInit_TakesCertificatesThatWereIssuedElsewhere(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	ca := authtest.NewCA(t, m.home, "ca")
	ca.Issue(m.path("a.pem"), m.path("a.key"), time.Hour, "a.example")
	ca.Issue(m.path("b.pem"), m.path("b.key"), time.Hour, "b.example")
	flags := " --dir ~/prod --certs ~ --ca-file " + ca.File

	m.want(exitcode.Usage, "it must be valid for a.other", "init prod a.other"+flags)
	m.want(exitcode.Usage, "c.pem", "init prod a.example c.example"+flags)
	m.want(0, "a.bundle", "init prod a.example"+flags)
	m.want(exitcode.Config, "--certs", "bundle add b.example")
	m.want(0, "b.bundle", "bundle add b.example --certs ~")
}

func TestBundle_AddMoveAndRemoveKeepTheContextCurrent(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newMachine(t)
	m.want(exitcode.Usage, "no context created by tidalctl init", "bundle add d")
	m.want(0, "", "init prod a b --dir ~/prod")

	m.want(0, "d.bundle", "bundle add d")
	m.want(exitcode.Refused, "already has a bundle", "bundle add d")
	m.want(exitcode.Refused, "--move", "bundle add d.other")
	m.want(exitcode.Usage, "would both use", "bundle add e=d")
	m.want(0, "https://x:9500", "bundle add a=x --move")
	m.want(0, "removed the bundle of b", "bundle remove b")
	m.want(exitcode.NotFound, `no bundle "b"`, "bundle remove b")

	if contexts := m.read(".config/tidalctl/config.yaml"); !bytes.Contains(contexts, []byte("['https://d:9500', 'https://x:9500']")) {
		t.Errorf("the contexts are\n%s", contexts)
	}
}

func TestBundleWrite_RefusesWhatTheMembersWould(t *testing.T) {
	testenv.Slow(t)
	testenv.NeedsLinux(t, "modes of files")
	t.Parallel()
	m := newMachine(t)
	m.want(0, "", "init prod a --dir ~/prod")
	before := m.read("prod/a.bundle")

	for _, c := range []struct{ file, content, want string }{
		{"prod/tidal.yaml", string(m.read("prod/tidal.yaml")) + "shard: {}\n", "shard"},
		{"prod/api.keys", "gateway reed 0123456789abcdef\n", "api.keys: line 1"},
		{"prod/api.keys", "gateway read 0123456789abcdef\n", "would refuse tidalctl"},
	} {
		original := m.read(c.file)
		m.write(c.file, []byte(c.content))
		m.want(exitcode.Config, c.want, "bundle write")
		if !bytes.Equal(before, m.read("prod/a.bundle")) {
			t.Error("a refused command has changed the bundle")
		}

		// No other command takes the edit.
		m.want(0, "stays out of the bundles", "bundle add b")
		if bytes.Contains(m.bundled("prod/b.bundle"), []byte(c.content)) {
			t.Errorf("the bundle of the new member has the edit of %s", c.file)
		}
		m.want(0, "stays out of the bundles", "bundle remove b")
		m.write(c.file, original)
		before = m.read("prod/a.bundle")
	}
}

func TestBundleInstall_GivesTheHostAContext(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	host := newMachine(t)
	own := initializedDir(t)
	host.want(exitcode.Config, "it is not a tidalctl bundle", "bundle install "+own+"/ca.pem")
	host.want(0, "had no member", "bundle install "+own+"/a.bundle")
	host.want(0, "installed", "bundle install "+own+"/a.bundle")
	host.want(exitcode.Refused, "belongs to a, but this bundle is for b", "bundle install "+own+"/b.bundle")
	host.want(0, "a would ask", "join --dry-run --seed https://b:9500")
	host.want(0, "a would ask", "-c prod join --dry-run --seed https://b:9500")
	host.want(0, "cluster c0ffee", "status")

	// The default context of the user comes first, except for a command that is about this machine.
	host.want(0, "", "context add other https://elsewhere:1 --use")
	host.want(exitcode.Unreachable, "https://elsewhere:1", "status")
	host.want(0, "a would ask", "join --dry-run --seed https://b:9500")
}
