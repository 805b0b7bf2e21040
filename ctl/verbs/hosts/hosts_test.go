//go:build soak

package hosts_test

import (
	"os"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

func TestSet_RefusesAWayThatCannotWork(t *testing.T) {
	l := newLab(t, "")
	l.want(exitcode.Usage, "the same host for every member", "ann", "hosts set --via sudo")
	l.want(exitcode.Usage, "pass --via or --host-dir", "ann", "hosts set")
	l.want(exitcode.NotFound, `no member "d"`, "ann", "hosts set d --via sudo")

	l.check(os.Mkdir(l.path("new"), 0o700))
	l.want(0, "empty", "ann", "hosts set c --host-dir "+l.path("new"))

	// A way to the wrong host gets no bundle.
	l.want(0, "belongs to b", "ann", "hosts set c --via VIA --host-dir "+l.path("b"))
	l.want(exitcode.Partial, "belongs to b", "ann", "keys issue shop --roles read")
	if strings.Contains(l.read("commands"), "c tidalctl") {
		t.Error("a bundle was sent the wrong way")
	}

	l.want(0, "behind", "ann", "hosts set c --reset")
	l.want(0, "all hosts are up to date", "ann", "hosts sync")
	l.expectKeys("operator shop", "c")
}

func TestJobs_FollowTheRosterAndTheRotationsOfOthers(t *testing.T) {
	l := newLab(t, "")
	l.addOperator("bob")

	l.want(0, "", "ann", "bundle add d")
	l.addMember("ann", "d")
	l.write("roster", "a\nb\nd\n")
	l.want(0, "now lists d", "bob", "keys issue shop --roles read")
	l.expectKeys("operator shop", "a", "b", "d")
	l.expectKeys("operator", "c")
	if !strings.Contains(l.read("bob/.config/tidalctl/config.yaml"), "https://d:9500") {
		t.Error("the context lacks the new member")
	}

	// The members then refuse the key in Bob's directory.
	l.want(0, "the rotation is finished", "ann", "rotate api-key operator --now --yes --install")
	l.want(0, "the rotation is finished", "ann", "rotate peer-key --yes --install")
	l.want(0, "was outdated", "bob", "keys revoke shop --yes")
	l.expectKeys("operator", "a", "b", "d")
}

func TestSync_LeavesAnEditOnItsHostUnlessAsked(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue stolen --roles read")
	stolen := "stolen read " + strings.TrimSpace(l.read("ann/prod/keys/stolen.key"))
	l.want(0, "", "ann", "keys revoke stolen --yes")
	l.check(l.append("b/api.keys", "local read "+strings.Repeat("1", 32)+"\n"+stolen))

	l.want(exitcode.Partial, "the API key stolen, which was revoked", "ann", "certificates renew --valid-days 400")
	l.expectKeys("operator", "a", "c")
	l.want(exitcode.Partial, "hosts sync --overwrite", "ann", "keys revoke stolen")

	l.want(exitcode.Usage, "pass --yes", "ann", "hosts sync --take-edits b")
	l.want(exitcode.Partial, "not done on b", "ann", "hosts sync")
	l.expectKeys("operator", "a", "c")
	l.want(0, "", "ann", "hosts sync --take-edits b --yes")
	l.expectKeys("local operator", "a", "b", "c")

	l.check(l.append("c/api.keys", "other read "+strings.Repeat("2", 32)))
	l.want(exitcode.Partial, "hosts sync --take-edits c", "ann", "keys revoke local --yes")
	l.want(0, "", "ann", "hosts sync --overwrite --yes")
	l.expectKeys("operator", "a", "b", "c")
}

func TestFetch_TakesTheFirstHostThatResponds(t *testing.T) {
	l := newLab(t, "")
	l.during("a.down", func() {
		l.want(exitcode.Unreachable, "a: ssh: No route to host", "bob", "hosts fetch prod a --via VIA --dir ~/prod")
		l.want(0, "would be written", "bob", "hosts fetch prod a b --via VIA --dir ~/prod --dry-run")
		if l.exists("bob/prod") {
			t.Error("a dry run has written the directory")
		}
		l.want(0, "unreached", "bob", "hosts fetch prod a b --via VIA --dir ~/prod")
	})

	// The host that is named has missed a change.
	l.during("a.down", func() { l.want(exitcode.Partial, "", "ann", "keys issue missed --roles read") })
	l.want(0, "behind", "eve", "hosts fetch prod a --via VIA --dir ~/prod")
	l.want(0, "", "eve", "hosts sync")
	l.expectKeys("missed operator", "a")

	l.want(0, "", "bob", "keys issue shop --roles read")
	l.want(exitcode.Config, "lacks the private key of the CA", "bob", "certificates renew")
	l.want(0, "current", "bob", "hosts fetch prod c --ca-file "+l.path("ann/prod/authority.pem")+" --ca-key-file "+l.path("ann/prod/authority.key"))
	l.want(0, "no certificate is due", "bob", "certificates renew")
}
