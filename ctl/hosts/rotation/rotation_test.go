package rotation

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/authtest"
	"github.com/tidaldb/tidal/testenv"
)

func requests() []Request {
	return []Request{{Kind: rotationplan.Certificates}, {Kind: rotationplan.Authority}, {Kind: rotationplan.PeerKey}, {Kind: rotationplan.APIKey, Key: "gateway"}, {Kind: rotationplan.APIKey, Key: "operator"}}
}

func eachRequest(t *testing.T, test func(*testing.T, *fakeCluster, Request)) {
	t.Parallel()
	for _, q := range requests() {
		t.Run(string(q.Kind)+q.Key, func(t *testing.T) {
			t.Parallel()
			test(t, newCluster(t), q)
		})
	}
}

// inUse returns the fingerprints of the credential of q on all members.
func (c *fakeCluster) inUse(q Request) (all []string) {
	for _, h := range c.hosts {
		s := h.setup()
		switch q.Kind {
		case rotationplan.Certificates:
			all = append(all, s.Chain[0].Fingerprint)
		case rotationplan.Authority:
			all = append(all, fingerprints(slices.Concat(s.Chain[:1], s.Authorities))...)
		case rotationplan.PeerKey:
			all = append(all, s.PeerKeys...)
		}
		for _, key := range s.APIKeys {
			if name, _ := auth.CutKeySuffix(key.Name); name == q.Key {
				all = append(all, key.Fingerprint)
			}
		}
	}
	return all
}

// expectReplaced checks that each member has as many credentials as before, all of them new, and that the rotation has left no file.
func (c *fakeCluster) expectReplaced(q Request, before []string) {
	c.t.Helper()
	after := c.inUse(q)
	kept := slices.ContainsFunc(after, func(fingerprint string) bool { return slices.Contains(before, fingerprint) })
	if kept || len(after) != len(before) {
		c.t.Errorf("the members had %q, and have %q", before, after)
	}

	for _, pattern := range []string{"rotation-*", "next-*"} {
		if left := must(filepath.Glob(filepath.Join(c.path, pattern))); len(left) > 0 {
			c.t.Errorf("the rotation has left %q", left)
		}
	}
}

func expectRefusal(t *testing.T, err error, code, text string) {
	t.Helper()
	refused, ok := errors.AsType[*RefusedError](err)
	if !ok || refused.Code != code || !strings.Contains(refused.Detail, text) {
		t.Fatalf("got %v, want %s with %q", err, code, text)
	}
}

func TestRun_ReplacesTheCredentialWithoutAFailingRequest(t *testing.T) {
	eachRequest(t, func(t *testing.T, c *fakeCluster, q Request) {
		for _, install := range []func(context.Context, Lag) error{c.install, nil} {
			before := c.inUse(q)
			c.rotate(q, install)
			c.expectReplaced(q, before)
		}
		if keys := string(must(c.dir().Read(bundle.APIKeys))); !strings.Contains(keys, "# our keys") {
			t.Error("the comment in the key file is lost")
		}
	})
}

func TestRun_LeavesRestartedMembersTheRevokedSecret(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	q := Request{Kind: rotationplan.APIKey, Key: "gateway"}
	for _, abandon := range []bool{false, true} {
		c := newCluster(t)
		_, _, err := c.run(q, Options{Install: c.install})
		check(t, err)
		secrets := credential.KeyFileOf(c.dir().Written(bundle.APIKeys)).Secrets(q.Key)
		revoked, kept := secrets[""], secrets[auth.NextSuffix]

		if abandon {
			revoked, kept = kept, revoked
			_, _, err = c.run(q, Options{Abandon: true, Install: c.install})
			check(t, err)
		} else {
			c.rotate(q, c.install)
		}

		for _, h := range c.hosts {
			path := filepath.Join(h.dir, bundle.APIKeys)
			restarted := must(auth.NewReloader(nil, nil).Keys(path, ""))
			if got := restarted.OtherSecrets(kept); !slices.Equal(got, []string{revoked}) {
				t.Errorf("abandoned %v: %s knows the other secrets %q, want %q", abandon, h.name, got, revoked)
			}
			if strings.Contains(string(must(os.ReadFile(path))), revoked) {
				t.Errorf("abandoned %v: the key file of %s shows the revoked secret", abandon, h.name)
			}
		}
		if edits := c.dir().Edits(); len(edits) > 0 {
			t.Errorf("abandoned %v: the files %q count as edited", abandon, edits)
		}
	}
}

// Every second installation fails, and each step is written again, as after a crash before the state was stored.
func TestRun_ContinuesAfterInterruptions(t *testing.T) {
	testenv.Slow(t)
	eachRequest(t, func(t *testing.T, c *fakeCluster, q Request) {
		before := c.inUse(q)
		r := must(Open(c.dir(), q, time.Now()))
		check(t, r.begin())

		calls := 0
		repeated := map[int]bool{}
		c.rotate(q, func(ctx context.Context, lag Lag) error {
			r := must(Open(c.dir(), q, time.Now()))
			if !repeated[r.Step()] {
				repeated[r.Step()] = true
				check(t, r.write(time.Now()))
			}

			calls++
			if calls%2 == 0 {
				return errInterrupted
			}
			return c.install(ctx, lag)
		})
		c.expectReplaced(q, before)
	})
}

func TestRun_WaitsForEveryMember(t *testing.T) {
	testenv.Slow(t)
	eachRequest(t, func(t *testing.T, c *fakeCluster, q Request) {
		o := Options{ClientsReady: true, Install: func(ctx context.Context, lag Lag) error {
			if lag.Member == "b" {
				return nil // The command succeeds, and installs nothing.
			}
			return c.install(ctx, lag)
		}}

		for range 2 {
			_, _, err := c.run(q, o)
			late, ok := errors.AsType[*TimeoutError](err)
			if !ok || !slices.Equal(late.Lags.Members(), []string{"b"}) {
				t.Fatalf("got %v, want a timeout for b", err)
			}
		}
		if step := must(Open(c.dir(), q, time.Now())).Step(); step != 0 || c.installs != 2 {
			t.Errorf("the rotation is at step %d after %d installations, want 0 and 2", step, c.installs)
		}
	})
}

func TestRun_WithAMemberThatIsDown(t *testing.T) {
	testenv.Slow(t)
	eachRequest(t, func(t *testing.T, c *fakeCluster, q Request) {
		c.hosts[0].down = true
		serial := c.dir().Serial
		_, _, err := c.run(q, Options{Install: c.install})

		if q.Kind != rotationplan.Certificates {
			expectRefusal(t, err, CodeMembersDiffer, "a: connection refused")
			if c.dir().Serial != serial || must(Open(c.dir(), q, time.Now())).Begun() {
				t.Error("the refused rotation has changed the directory")
			}
		} else if err == nil || c.installs != 2 {
			t.Errorf("got %v after %d installations, want an error after both other members", err, c.installs)
		}

		c.hosts = c.hosts[1:] // It is removed, and stays in the directory.
		c.rotate(q, c.install)
	})
}

func TestRun_GivesARemovedMemberNothing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t)
	c.removed = c.hosts[2:]
	c.hosts = c.hosts[:2]

	q := Request{Kind: rotationplan.PeerKey}
	before := c.inUse(q)
	c.rotate(q, c.install)
	c.expectReplaced(q, before)
}

func TestRun_RefusesTheDirectoryOfAnotherCluster(t *testing.T) {
	testenv.Slow(t)
	eachRequest(t, func(t *testing.T, c *fakeCluster, q Request) {
		c.path = newCluster(t).path
		_, _, err := c.run(q, Options{Install: c.install})
		if stale, ok := errors.AsType[*judge.Refusal](err); !ok || len(stale.Ahead) != 3 {
			t.Errorf("got %v, want that all three members are ahead", err)
		}

		c.earlier = true
		_, _, err = c.run(q, Options{Install: c.install})
		expectRefusal(t, err, CodeMembersDiffer, "remove the CA")
	})
}

// Without a roster, a host that has left could get the new secrets.
func TestRun_InstallsNothingWithoutARoster(t *testing.T) {
	testenv.Slow(t)
	eachRequest(t, func(t *testing.T, c *fakeCluster, q Request) {
		_, _, err := c.run(q, Options{})
		check(t, err)

		c.unreachable = true
		_, _, err = c.run(q, Options{Install: c.install})
		if _, ok := errors.AsType[*client.UnreachableError](err); !ok || c.installs > 0 {
			t.Errorf("got %v after %d installations", err, c.installs)
		}
	})
}

func TestRun_ChecksAMemberThatJoinsWhileClientsPrepare(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t)
	dir := c.dir()
	m := must(bundle.ParseMember("d.example"))
	check(t, dir.Add(m, must(dir.NewCertificate(m, "", nil, time.Now()))))
	check(t, dir.Publish())
	early := must(os.ReadFile(dir.BundlePath("d")))

	q := Request{Kind: rotationplan.Authority}
	if outcome, _, err := c.run(q, Options{Install: c.install}); outcome != AwaitingClients {
		t.Fatalf("got %q, %v", outcome, err)
	}

	c.join("d", early)
	c.prepareClients(q)
	if outcome, _, err := c.run(q, Options{Install: c.install, ClientsReady: true}); outcome != Finished {
		t.Fatalf("got %q, %v", outcome, err)
	}
}

func TestRun_WaitsForThePublishersOfAHub(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for publishers, want := range []Outcome{Finished, AwaitingClients} {
		c := newCluster(t)
		c.publishers = publishers
		key := c.hosts[0].peerKeys.PublishKey("carts-*")

		outcome, _, err := c.run(Request{Kind: rotationplan.PeerKey}, Options{Install: c.install})
		_, valid := c.hosts[0].peerKeys.FindPublisher(key)
		if outcome != want || valid != (want == AwaitingClients) {
			t.Errorf("with %d publishers: %q, %v, and their key is valid: %t", publishers, outcome, err, valid)
		}
	}
}

func TestRun_KeepsTheKeyThatItSends(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t)
	o := Options{Install: c.install, ClientsReady: true, Token: func() string { return gatewaySecret }}
	_, _, err := c.run(Request{Kind: rotationplan.APIKey, Key: "gateway"}, o)
	if err == nil || !strings.Contains(err.Error(), "still sends the key that is about to be revoked") {
		t.Errorf("got %v", err)
	}
}

func TestRun_AfterExpiry(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for kind, age := range map[rotationplan.Kind]time.Duration{rotationplan.Certificates: 2 * setup.DefaultLifetime, rotationplan.Authority: 11 * setup.DefaultLifetime} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			q := Request{Kind: kind}
			before := c.inUse(q)
			time.Sleep(age)

			c.unreachable = true
			c.rotate(q, func(ctx context.Context, lag Lag) error {
				err := c.install(ctx, lag)
				c.unreachable = c.installs < len(c.hosts)
				return err
			})
			c.expectReplaced(q, before)
		})
	}
}

func TestRun_ToAnAuthorityOfOnesOwn(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t)
	rotate := func(q Request) {
		t.Helper()
		before := c.inUse(q)
		c.rotate(q, c.install)
		c.expectReplaced(q, before)
	}

	own := &setup.Dir{Path: t.TempDir()}
	check(t, own.WriteAuthority(must(setup.NewAuthority("own", time.Now())), "own.pem", "own.key"))
	withKey := Request{Kind: rotationplan.Authority, CAFile: own.File("own.pem"), CAKeyFile: own.File("own.key")}
	rotate(withKey)
	rotate(Request{Kind: rotationplan.Certificates})
	if _, err := c.dir().Read(setup.AuthorityKey); err == nil {
		t.Error("the directory has the key of an authority")
	}
	if _, _, err := c.run(withKey, Options{}); err == nil || !strings.Contains(err.Error(), "is already in use") {
		t.Errorf("with the same authority again: %v", err)
	}

	certs := t.TempDir()
	ca := authtest.NewCA(t, certs, "ca")
	issue := func(names ...string) {
		for _, name := range names {
			ca.Issue(filepath.Join(certs, name+".pem"), filepath.Join(certs, name+".key"), time.Hour, name+".example")
		}
	}
	elsewhere := Request{Kind: rotationplan.Authority, CAFile: ca.File, Certs: certs}
	issue("a", "b")
	if _, _, err := c.run(elsewhere, Options{}); err == nil || !strings.Contains(err.Error(), "the certificate of c") {
		t.Errorf("without the certificate of a member: %v", err)
	}

	issue("c")
	rotate(elsewhere)
	if _, _, err := c.run(Request{Kind: rotationplan.Certificates}, Options{}); !errors.Is(err, setup.ErrNoAuthority) {
		t.Errorf("without --certs: %v", err)
	}

	// A timer may run more often than the certificates are issued.
	again := must(Open(c.dir(), Request{Kind: rotationplan.Certificates, Certs: certs}, time.Now()))
	check(t, again.CheckStart(t.Context(), c))
	if warnings := again.Warnings(); len(warnings) != 1 || !strings.Contains(warnings[0], "renews nothing") {
		t.Errorf("with the certificates that are in use, it warns: %q", warnings)
	}
	c.rotate(again.Request(), c.install)

	issue("a", "b", "c")
	rotate(Request{Kind: rotationplan.Certificates, Certs: certs})

	// Without the key of the old authority, its certificates are the way back.
	before := c.inUse(Request{Kind: rotationplan.Authority})
	c.beginUntil(Request{Kind: rotationplan.Authority}, 4)
	if outcome, _, err := c.run(Request{Kind: rotationplan.Authority}, Options{Abandon: true, Install: c.install}); outcome != Abandoned {
		t.Fatalf("got %q, %v", outcome, err)
	}
	if after := c.inUse(Request{Kind: rotationplan.Authority}); !slices.Equal(after, before) {
		t.Errorf("the members had %q, and have %q", before, after)
	}
}

func TestCheckStart_WarnsIfTheOldAuthorityWouldStillCount(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	dir := c.dir()
	pair := must(tls.LoadX509KeyPair(dir.File(setup.AuthorityCert), dir.File(setup.AuthorityKey)))

	renewed := *pair.Leaf
	renewed.NotAfter = renewed.NotAfter.AddDate(1, 0, 0)
	der := must(x509.CreateCertificate(rand.Reader, &renewed, &renewed, renewed.PublicKey, pair.PrivateKey))
	check(t, dir.Write("renewed.pem", setup.EncodeCertificates(must(x509.ParseCertificate(der)))))

	for want, q := range map[int]Request{
		0: {Kind: rotationplan.Authority},
		1: {Kind: rotationplan.Authority, CAFile: dir.File("renewed.pem"), CAKeyFile: dir.File(setup.AuthorityKey)},
	} {
		r := must(Open(dir, q, time.Now()))
		check(t, r.CheckStart(t.Context(), c))
		if got := r.Warnings(); len(got) != want || want > 0 && !strings.Contains(got[0], "has the same key as the old one") {
			t.Errorf("for %+v, it warns: %q", q, got)
		}
	}
}

func TestOpen_BesideAnUnfinishedRotation(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t)
	for _, q := range []Request{{Kind: rotationplan.Authority}, {Kind: rotationplan.APIKey, Key: "gateway"}} {
		_, _, err := c.run(q, Options{Install: c.install})
		check(t, err)
	}

	// A rotation of the authority that nobody finishes must not let the certificates expire.
	renewal := Request{Kind: rotationplan.Certificates}
	before := c.inUse(renewal)
	if outcome, _, err := c.run(renewal, Options{Install: c.install}); outcome != Finished || slices.Contains(before, c.inUse(renewal)[0]) {
		t.Errorf("the renewal beside the other rotations: %q, %v", outcome, err)
	}

	_, _, err := c.run(Request{Kind: rotationplan.Authority, CAFile: "/other.pem", CAKeyFile: "/other.key"}, Options{})
	expectRefusal(t, err, CodeUnfinished, "different files")
	_, _, err = c.run(Request{Kind: rotationplan.APIKey, Key: "gatewya"}, Options{})
	expectRefusal(t, err, CodeUnknownKey, "it has gateway, operator")

	for _, q := range slices.Backward(requests()) {
		c.rotate(q, c.install)
	}
}

func TestLock_AdmitsOneRotation(t *testing.T) {
	t.Parallel()
	dir := &setup.Dir{Path: t.TempDir()}
	first := must(Lock(dir))
	_, err := Lock(dir)
	expectRefusal(t, err, CodeBusy, dir.Path)

	check(t, first.Close())
	check(t, must(Lock(dir)).Close())
}

func TestProcedures_HaveAWriteForEachStep(t *testing.T) {
	t.Parallel()
	for _, q := range requests() {
		if writes, steps := len(q.procedure().writes), len(q.Steps()); writes != steps {
			t.Errorf("%s has %d writes for %d steps", q.Kind, writes, steps)
		}
	}
}

func FuzzParseState(f *testing.F) {
	f.Add([]byte(`{"version":1,"kind":"peer-key","step":2,"old":"AA==","new":"AQ=="}`))
	f.Add([]byte(`{"version":1,"kind":"peer-key","step":3}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, q := range requests() {
			s, err := parseState(text, q)
			if err == nil && s.Steps()[s.Step].Title != q.Steps()[s.Step].Title {
				t.Errorf("%q is taken for a state of %v", text, q)
			}
		}
	})
}
