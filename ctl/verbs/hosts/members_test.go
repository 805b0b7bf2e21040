//go:build full || soak

package hosts_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// join stands in for a join, which needs real members.
func (l *lab) join(_ context.Context, _ *kit.Factory, r kit.JoinRequest) (kit.Joined, error) {
	if l.duringJoin != nil {
		if err := l.duringJoin(); err != nil {
			return kit.Joined{}, err
		}
	}

	name := r.Member.Name
	if !slices.Contains(strings.Fields(l.read("roster")), name) {
		l.write(name+".running", l.read(name, bundle.Settings))
		l.check(l.append("roster", name))
	}
	return kit.Joined{Name: name, ID: "4", Role: api.RoleVoter}, nil
}

// expectListed requires that each of the files lists member, or that none does.
func (l *lab) expectListed(want bool, member string, files ...string) {
	l.t.Helper()
	for _, file := range files {
		list := []byte(l.read(file))
		if manifest, err := bundle.DecodeManifest(list); err == nil {
			list = []byte(manifest.List)
		}
		if _, listed := memberlist.Find(list, member); listed != want {
			l.t.Fatalf("%s lists %s: %t, want %t", file, member, listed, want)
		}
	}
}

func TestMembersAdd_ResumesAndDeliversMissedKeys(t *testing.T) {
	l := newLab(t, "")
	l.check(os.Mkdir(l.path("d"), 0o700))

	before := l.snapshot()
	l.want(0, "join as a non-voter", "ann", "members add d --non-voter --via VIA --dry-run")
	l.want(exitcode.Usage, "pass --yes", "ann", "members add d")
	l.want(exitcode.Usage, "choose another one", "ann", "members add a=d --yes")
	l.want(exitcode.Refused, "belongs to b", "ann", "members add d=b:7000 --yes")
	l.during("d.down", func() { l.want(exitcode.Unreachable, "No route to host", "ann", "members add d --yes") })
	for line := range strings.Lines(l.snapshot()) {
		if !strings.Contains(before, line) && !strings.Contains(line, ".lock ") {
			t.Fatalf("a dry run or a refusal has written %s", strings.Fields(line)[0])
		}
	}

	l.duringJoin = func() error { return &cmderr.RefusedError{Code: api.CheckReachable, Detail: "blocked"} }
	l.want(exitcode.Partial, "members add d", "ann", "members add d --yes")
	l.expectListed(false, "d", "ann/prod/tidal.yaml")

	l.duringJoin = func() error {
		l.want(0, "", "ann", "keys issue shop --roles read")
		return nil
	}
	l.want(0, `"role": "voter"`, "ann", "members add d --yes -o json")
	l.expectKeys("operator shop", "d")
	l.expectListed(true, "d", "ann/prod/tidal.yaml", "a/"+api.ManifestFile)

	l.duringJoin = nil
	l.during("c.down", func() { l.want(0, "not all hosts", "ann", "members add d --yes") })
}

func TestJobs_SkipARemovedMemberWhenNoneResponds(t *testing.T) {
	l := newLab(t, "")
	l.addOperator("bob")
	l.write("roster", "a\nb\n")
	l.write("removed", "c\n")
	l.want(0, "no certificate is due", "ann", "certificates renew")
	l.expectListed(false, "c", "ann/prod/tidal.yaml", "a/"+api.ManifestFile)

	l.during("a.stopped b.stopped", func() {
		l.want(exitcode.Timeout, "no member responds", "bob", "keys issue shop --roles read --timeout 2s")
	})
	l.expectKeys("operator shop", "a", "b")
	l.expectKeys("operator", "c")
	l.expectListed(false, "c", "bob/prod/tidal.yaml")

	// The tombstone remains after a rejoin.
	l.want(exitcode.Refused, "--rejoin", "bob", "members add c --yes")
	l.want(0, "voter", "bob", "members add c --rejoin --yes")
	l.want(0, "", "ann", "keys issue later --roles read")
	l.expectKeys("later operator shop", "c")
}

func TestMembersAdd_PutsARejoinedMemberBackInTheContext(t *testing.T) {
	l := newLab(t, "")

	// The directory learns of the removal only from this command, as it does after a recovery.
	l.write("roster", "a\nb\n")
	l.write("removed", "c\n")
	l.want(0, "voter", "ann", "members add c --rejoin --yes")

	if stored := l.read("ann", ".config", "tidalctl", "config.yaml"); !strings.Contains(stored, "//c:") {
		t.Errorf("the context lacks c:\n%s", stored)
	}
}

func TestRemoval_KeepsTheManualCommandsWorking(t *testing.T) {
	l := newLab(t, "")
	l.write("roster", "a\n")
	l.write("removed", "b\nc\n")
	l.want(0, "", "ann", "bundle write")
	l.expectListed(false, "c", "ann/prod/tidal.yaml")

	l.want(0, "removed the bundle of b", "ann", "bundle remove b")
	l.want(0, "--rejoin", "ann", "hosts start c")
	l.want(0, "", "ann", "bundle write")
	l.expectListed(true, "c", "ann/prod/tidal.yaml")
}
