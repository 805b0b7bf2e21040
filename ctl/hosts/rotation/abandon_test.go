package rotation

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/testenv"
)

// beginUntil runs a rotation until it has installed some bundles, and reports whether it is still unfinished. The application keeps the old
// key, and trusts both authorities.
func (c *fakeCluster) beginUntil(q Request, installs int) bool {
	outcome, _, err := c.run(q, Options{ClientsReady: true, Install: func(ctx context.Context, lag Lag) error {
		if installs == 0 || must(Open(c.dir(), q, time.Now())).atLastStep() {
			return errInterrupted
		}
		installs--
		c.clientTrust = must(c.dir().Read(setup.ClientTrust))
		return c.install(ctx, lag)
	}})
	if !errors.Is(err, errInterrupted) {
		c.t.Fatalf("got %q, %v", outcome, err)
	}
	return !must(Open(c.dir(), q, time.Now())).atLastStep()
}

func TestAbandon_GoesBackWithoutAFailingRequest(t *testing.T) {
	testenv.Slow(t)
	eachRequest(t, func(t *testing.T, _ *fakeCluster, q Request) {
		if q.Kind == rotationplan.Certificates {
			return
		}

		for _, installs := range []int{0, 1, 3, 4, 6} {
			c := newCluster(t)
			before := c.hosts[0].setup()
			possible := c.beginUntil(q, installs)

			outcome, _, err := c.run(q, Options{Abandon: true, Install: c.install})
			if !possible {
				expectRefusal(t, err, CodeTooLate, "cannot be restored")
				continue
			}
			if outcome != Abandoned || len(Unfinished(c.dir().Dir)) > 0 {
				t.Fatalf("after %d installations: %q, %v", installs, outcome, err)
			}

			c.checkRequests()
			if changes := c.dir().Shared().Credentials().Compare(before); len(changes) > 0 {
				t.Errorf("after %d installations, the credentials are not as before: %+v", installs, changes)
			}
			c.rotate(Request{Kind: rotationplan.Certificates}, c.install)
		}
	})
}

func TestRun_DoesNotUndoARevocationByHand(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t)
	q := Request{Kind: rotationplan.APIKey, Key: "gateway"}
	if outcome, _, err := c.run(q, Options{Install: c.install}); outcome != AwaitingClients {
		t.Fatalf("got %q, %v", outcome, err)
	}

	dir := c.dir()
	check(t, dir.Write(bundle.APIKeys, []byte(credential.KeyFileOf(dir.Written(bundle.APIKeys)).With("gateway", nil))))
	_, _, err := c.run(q, Options{Install: c.install, ClientsReady: true})
	expectRefusal(t, err, CodeUnwritten, "the key gateway")

	check(t, c.dir().WriteBundles())
	_, _, err = c.run(q, Options{Install: c.install, ClientsReady: true})
	expectRefusal(t, err, CodeUnfinished, "--abandon")

	outcome, _, err := c.run(q, Options{Abandon: true})
	if keys := credential.KeyFileOf(c.dir().Written(bundle.APIKeys)); outcome != Abandoned || len(keys.Secrets("gateway")) > 0 {
		t.Errorf("got %q, %v, and the keys %q", outcome, err, keys.Names())
	}
}

func TestRun_OnlyEndsOnceTheOldSecretIsDeleted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t)
	q := Request{Kind: rotationplan.APIKey, Key: "gateway"}
	if outcome, _, err := c.run(q, Options{Install: c.install}); outcome != AwaitingClients {
		t.Fatalf("got %q, %v", outcome, err)
	}
	c.prepareClients(q)

	dir := c.dir()
	dir.Put(bundle.APIKeys, []byte(credential.KeyFileOf(dir.Written(bundle.APIKeys)).With("gateway", map[string]string{"+next": c.clientKey})))
	check(t, dir.Publish())
	_, _, err := c.run(q, Options{Abandon: true})
	expectRefusal(t, err, CodeTooLate, "cannot be restored")

	outcome, _, err := c.run(q, Options{Install: c.install})
	if secrets := credential.KeyFileOf(c.dir().Written(bundle.APIKeys)).Secrets("gateway"); outcome != Finished || len(secrets) != 1 || secrets[""] != c.clientKey {
		t.Errorf("got %q, %v, and %d secrets", outcome, err, len(secrets))
	}
}

func TestRun_AsksOnlyIfTheOldSecretIsInUse(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		q := Request{Kind: rotationplan.APIKey, Key: "gateway"}
		if outcome, _, err := c.run(q, Options{Install: c.install}); outcome != AwaitingClients {
			t.Fatalf("got %q, %v", outcome, err)
		}
		c.prepareClients(q)

		declined := errors.New("declined")
		o := Options{Install: c.install, ClientsReady: true, Revoking: func(_ context.Context, used survey.Changes) error {
			if !slices.Equal(used[0].Members, []string{"b"}) || *used[0].IdleMS != time.Minute.Milliseconds() {
				t.Errorf("the uses are %s", used)
			}
			return declined
		}}

		// One client has not switched.
		time.Sleep(time.Hour)
		c.hosts[1].apiKeys.Find(gatewaySecret)
		time.Sleep(time.Minute)
		if _, _, err := c.run(q, o); !errors.Is(err, declined) {
			t.Fatalf("got %v", err)
		}

		time.Sleep(survey.Recently)
		c.checkRequests()
		if outcome, _, err := c.run(q, o); outcome != Finished {
			t.Errorf("got %q, %v", outcome, err)
		}
	})
}

func TestRun_RenewsAYearAfterAnUnconfirmedRenewal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		q := Request{Kind: rotationplan.Certificates}
		for _, install := range []func(context.Context, Lag) error{c.install, nil} {
			_, lags, err := c.run(q, Options{})
			check(t, err)
			for _, lag := range lags {
				check(t, c.install(t.Context(), lag))
			}

			time.Sleep(360 * 24 * time.Hour)
			before := c.inUse(q)
			c.rotate(q, install)
			c.expectReplaced(q, before)
		}
	})
}

func TestRun_KeepsTheNamesOfCertificates(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t)

	// Somebody has given a its alias by hand.
	dir := c.dir()
	dir.PutCertificate("a", must(dir.NewCertificate(dir.Members[0], "", []string{"alias.example"}, time.Now())))
	check(t, dir.Publish())
	for _, m := range dir.Members {
		check(t, c.install(t.Context(), Lag{Member: m.Name, Bundle: dir.BundlePath(m.Name)}))
	}

	for _, step := range []struct {
		q    Request
		a, b []string
	}{
		{Request{Kind: rotationplan.Certificates, AddNames: "lb.example,10.0.0.9"}, []string{"10.0.0.9", "a.example", "alias.example", "lb.example"}, []string{"10.0.0.9", "b.example", "lb.example"}},
		{Request{Kind: rotationplan.Certificates, DropNames: "10.0.0.9"}, []string{"a.example", "alias.example", "lb.example"}, []string{"b.example", "lb.example"}},
		{Request{Kind: rotationplan.Authority}, []string{"a.example", "alias.example", "lb.example"}, []string{"b.example", "lb.example"}},
	} {
		c.rotate(step.q, c.install)
		if a, b := setOf(c.hosts[0].setup().Names), setOf(c.hosts[1].setup().Names); !slices.Equal(a, step.a) || !slices.Equal(b, step.b) {
			t.Errorf("after %+v, the names are %q and %q", step.q, a, b)
		}
	}

	for _, name := range []string{"b.example", "lb.exmaple"} {
		_, _, err := c.run(Request{Kind: rotationplan.Certificates, DropNames: name}, Options{})
		expectRefusal(t, err, CodeUnknownName, name)
	}
}
