package setup

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// writeAsReleased writes the bundles as 0.4.0 does: from the operator's files, without editions, and with the list as it is.
func writeAsReleased(t *testing.T, d *Tx) {
	t.Helper()
	d.Serial++
	d.Recorded = false
	check(t, d.Save())

	for _, m := range d.Members {
		b := &bundle.Bundle{Manifest: bundle.Manifest{Cluster: d.Name, Origin: d.Origin, Serial: d.Serial, Member: m}, Files: map[string][]byte{}}
		for _, name := range bundle.SharedFiles() {
			b.Files[name] = must(d.Read(name))
		}
		b.Files[bundle.Certificate] = must(d.Read(CertificateFile(m.Name)))
		check(t, d.Write(m.Name+".bundle", must(b.Encode())))
	}
}

func listed(text []byte) (names []string) {
	for _, e := range must(memberlist.Entries(text)) {
		names = append(names, e.Name)
	}
	return names
}

func TestOpen_TakesTheDirectoryOfAnEarlierVersion(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a", "b")
	later := must(bundle.ParseMember("c"))
	check(t, d.Write(CertificateFile("c"), must(d.NewCertificate(later, "", nil, time.Now()))))
	d.Members = []bundle.Member{d.Members[1], later}
	check(t, d.Delete(RecordFile))
	writeAsReleased(t, d)

	host := t.TempDir()
	installOn(t, d, "b", host)
	check(t, d.Write(bundle.APIKeys, append(must(d.Read(bundle.APIKeys)), "draft read 0123456789abcdef0001\n"...)))

	d = must(Begin(d.Path))
	check(t, d.Publish())
	in := installOn(t, d, "b", host)
	if bytes.Contains(in.Bundle.Files[bundle.APIKeys], []byte("draft")) || !slices.Equal(d.Edits(), []string{bundle.APIKeys}) {
		t.Errorf("the edit was shipped, or is lost: %q", d.Edits())
	}

	own, onHost := listed(must(d.Read(bundle.Settings))), listed(in.Bundle.Files[bundle.Settings])
	if !slices.Equal(own, []string{"b", "c"}) || !slices.Equal(onHost, []string{"b"}) || !must(d.Bundle(later)).Joins {
		t.Errorf("the directory lists %q, and the host %q", own, onHost)
	}

	// The operator goes back to the earlier version for a while, whose changes the host no longer takes.
	writeAsReleased(t, d)
	_, err := bundle.Plan(host, d.readBundle("b"), false)
	if conflict, ok := errors.AsType[*bundle.ConflictError](err); !ok || conflict.Code != bundle.CodeStaleBundle {
		t.Errorf("a bundle of the earlier version: %v", err)
	}

	d = must(Begin(d.Path))
	d.Put(bundle.PeerKeys, NewPeerKey())
	check(t, d.Publish())
	if in := installOn(t, d, "b", host); !slices.Contains(in.Changed, bundle.PeerKeys) || !must(d.Bundle(later)).Joins {
		t.Errorf("the host has taken %q", in.Changed)
	}
}

// No host of an earlier version remembers a revocation, and a copy can raise its serial number by writing again.
func TestCheckCurrent_PresumesWhatNoMemberAcceptsRevoked(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a")
	keys := must(d.Read(bundle.APIKeys))
	peerKey := credential.PeerKeys(must(d.Read(bundle.PeerKeys)))[0]
	accepting := func(text []byte) survey.Members {
		s := api.Setup{PeerKeys: []string{auth.PeerKeyFingerprint(peerKey)}, APIKeys: must(auth.ParseKeys(text)).Describe(peerKey)}
		return survey.Members{{Name: "a", Setup: s}}
	}

	withKey := append(slices.Clone(keys), "contractor operate 0123456789abcdef0001\n"...)
	check(t, errors.Join(d.Write(bundle.APIKeys, withKey), d.Delete(RecordFile)))
	writeAsReleased(t, d)

	// Bundles that are written while no member runs prove nothing.
	check(t, must(Begin(d.Path)).WriteBundles())
	d = must(Begin(d.Path))
	if err := d.CheckCurrent(accepting(keys)); err == nil || !strings.Contains(err.Error(), "add the API key contractor on a") {
		t.Errorf("got %v", err)
	}

	d.Put(bundle.APIKeys, append(slices.Clone(withKey), "new read 0123456789abcdef0002\n"...))
	check(t, d.CheckCurrent(accepting(withKey)))
}

func TestReturning_SurvivesTheLossOfTheDirectory(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a")
	retired := d.Shared().Credentials()
	next := must(NewAuthority("prod", time.Now()))
	check(t, d.SetAuthority(next))
	d.Put(bundle.Authorities, next.Trust())
	d.PutCertificate("a", must(d.NewCertificate(d.Members[0], "", nil, time.Now())))
	check(t, d.Publish())

	host := t.TempDir()
	installOn(t, d, "a", host)
	d = must(Begin(refreshFrom(t, t.TempDir(), must(ReadSource(host, nil))).Path))
	if grants := d.Returning(retired); len(grants) != 1 || !strings.HasPrefix(grants[0].What, "the CA") {
		t.Errorf("these would return: %v", grants)
	}
}

func TestRefresh_KeepsAListThatTheHostsDoNotHaveYet(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a", "b")
	host := t.TempDir()
	installOn(t, d, "a", host)

	later := must(bundle.ParseMember("c"))
	check(t, errors.Join(d.Remove("b"), d.Add(later, must(d.NewCertificate(later, "", nil, time.Now()))), d.Publish()))
	d = refreshFrom(t, d.Path, must(ReadSource(host, nil))).Tx
	if names := listed(must(d.Read(bundle.Settings))); !slices.Equal(names, []string{"a", "c"}) || !must(d.Bundle(later)).Joins {
		t.Errorf("the directory lists %q", names)
	}
}
