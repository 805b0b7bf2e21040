//go:build full || soak

package hosts_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/daemon/auth/former"
)

func TestKeys_AreIssuedAndRevokedEverywhere(t *testing.T) {
	l := newLab(t, "")
	l.check(l.append("ann/prod/api.keys", "draft read "+strings.Repeat("d", 32)))

	l.want(0, "a would get new files", "ann", "keys issue shop --roles write,read --dry-run")
	l.expectKeys("operator", "a", "b", "c")
	l.want(0, l.path("ann/prod/keys/shop.key"), "ann", "keys issue shop --roles write,read")
	l.expectKeys("operator shop", "a", "b", "c")
	secret := l.read("ann/prod/keys/shop.key")
	if !strings.Contains(l.read("b/api.keys"), "shop read,write "+secret) {
		t.Error("the file for the clients does not have the secret of the hosts")
	}

	l.want(0, "keeps its secret", "ann", "keys issue shop --roles read,write")
	l.want(exitcode.Refused, "exists with the roles read,write", "ann", "keys issue shop --roles operate")
	l.want(exitcode.Refused, "is not in the bundles yet", "ann", "keys issue draft --roles read")
	l.want(exitcode.NotFound, "did you mean: shop", "ann", "keys revoke shpo --yes")
	l.want(exitcode.Refused, "rotate api-key operator --now --install", "ann", "keys revoke operator --yes")
	l.want(exitcode.Usage, "pass --yes", "ann", "keys revoke shop")
	l.want(0, "", "ann", "hosts sync")
	l.expectKeys("operator shop", "a", "b", "c")

	// A revocation ends a rotation of that key.
	l.want(0, "is waiting for you", "ann", "rotate api-key shop --yes --install")
	l.want(0, "the key shop is revoked", "ann", "keys revoke shop --yes")
	l.expectKeys("operator", "a", "b", "c")
	if l.exists("ann/prod/keys/shop.key") || l.exists("ann/prod/rotation-api-key-shop.json") || !strings.Contains(l.read("ann/prod/api.keys"), "draft") {
		t.Error("the directory still has a secret of the key, or has lost the operator's draft")
	}

	l.want(0, "", "ann", "keys issue shop --roles read")
	if l.read("ann/prod/keys/shop.key") == secret {
		t.Error("a key of the same name has the revoked secret")
	}

	// "keys add" has been another name of "keys new" since the first release.
	l.want(0, "other read ", "ann", "keys add other --roles read")
	l.expectKeys("operator shop", "a")
}

func TestRevoke_SaysWhatIsLeftAndIsCompletedByAnyOperator(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue shop --roles read")
	l.addOperator("bob")

	l.during("a.down b.down c.down", func() { l.want(exitcode.Unreachable, "nothing changed", "ann", "keys revoke shop --yes") })
	l.during("a.down", func() {
		l.want(exitcode.Partial, "not done on a;", "ann", "keys revoke shop --yes")
		l.want(exitcode.Partial, "try    tidalctl -c prod keys revoke shop\n", "ann", "keys revoke shop")
	})
	l.expectKeys("operator", "b", "c")
	l.want(0, "behind", "ann", "hosts list")

	// Bob's directory has the key, and so has the only host that he reaches.
	l.during("b.no-login c.no-login", func() { l.want(exitcode.Refused, "stale_directory", "bob", "keys issue other --roles read") })
	l.want(0, "the key shop is revoked", "bob", "keys revoke shop")
	l.expectKeys("operator", "a", "b", "c")
	l.want(0, "the key shop is revoked", "ann", "keys revoke shop")
}

func TestKeys_ChangesThatDidNotKnowOfEachOtherAllCount(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue old1 --roles read")
	l.want(0, "", "ann", "keys issue old2 --roles read")
	l.addOperator("bob")

	l.during("b.down c.down", func() {
		l.want(exitcode.Partial, "", "ann", "keys revoke old1 --yes")
		l.want(exitcode.Partial, "", "ann", "keys issue new1 --roles read")
	})
	l.during("a.down", func() {
		l.want(exitcode.Partial, "", "bob", "keys revoke old2 --yes")
		l.want(exitcode.Partial, "", "bob", "keys issue new2 --roles read")
	})

	l.want(0, "every revocation is kept", "bob", "certificates renew")
	l.expectKeys("new1 new2 operator", "a", "b", "c")
}

func TestRevoke_ThatReachedNoHostSurvivesARefresh(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue stolen --roles read")
	l.addOperator("bob")

	l.during("a.read-only b.read-only c.read-only", func() { l.want(exitcode.Partial, "Connection closed", "ann", "keys revoke stolen --yes") })
	l.want(0, "", "bob", "keys issue shop --roles read")
	l.want(0, "was outdated", "ann", "hosts sync")
	l.expectKeys("operator shop", "a", "b", "c")

	// So does a line that was only deleted from the file.
	l.write("ann/prod/api.keys", string(credential.KeyFile(l.read("ann/prod/api.keys")).With("shop", nil)))
	l.want(0, "", "bob", "keys issue other --roles read")
	l.want(0, "also revoke the API key shop", "ann", "certificates renew")
	l.expectKeys("operator other", "a", "b", "c")
}

func TestRevoke_WaitsUntilTheMembersRefuseTheKey(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue shop --roles read")

	l.check(os.CopyFS(l.path("b.frozen"), os.DirFS(l.path("b"))))
	for _, name := range []string{"api.keys", "peer.key"} {
		l.check(os.Chmod(l.path("b.frozen", name), 0o600))
	}
	l.want(exitcode.Timeout, "b: it still accepts the key shop", "ann", "keys revoke shop --yes --timeout 1ns")
	l.want(exitcode.Timeout, "b: it still accepts the key shop", "ann", "keys revoke shop --timeout 1ns")

	// A member that does not run reads the files when it starts.
	l.during("b.stopped", func() { l.want(0, "will load the files when it starts", "ann", "keys revoke shop") })
}

func TestSync_WaitsUntilMembersHaveReadAFormerSecret(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue shop --roles write")
	l.check(exec.CommandContext(t.Context(), "cp", "-a", l.path("b"), l.path("b.frozen")).Run())

	l.write("ann/old.keys", "shop write 0123456789abcdef-1\nshop+next write 0123456789abcdef-2\n")
	lines := l.want(0, "", "ann", "keys former --old ~/old.keys --name shop --new ~/prod/keys/shop.key")
	l.check(l.append("ann/prod/api.keys", lines+former.Seal("the files", "were swapped", time.Now()).Line()))
	l.want(0, "line 5: the former secret has no effect", "ann", "bundle write")
	l.want(exitcode.Timeout, "b: it has yet to read a former secret", "ann", "hosts sync --timeout 1ns")

	l.check(os.RemoveAll(l.path("b.frozen")))
	l.want(0, "", "ann", "hosts sync")
}

func TestKeys_AMergeKeepsTheFormerSecretsOfBothOperators(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue shop --roles write")
	l.addOperator("bob")
	secret := strings.TrimSpace(l.read("ann/prod/keys/shop.key"))

	var lines []string
	faults := map[string]string{"ann": "b.down c.down", "bob": "a.down"}
	for _, operator := range []string{"ann", "bob"} {
		line := former.Seal("a secret that "+operator+" knows", secret, time.Now()).Line()
		lines = append(lines, line)
		l.during(faults[operator], func() {
			l.check(l.append(operator+"/prod/api.keys", line))
			l.want(0, "", operator, "bundle write")
			l.want(exitcode.Partial, "", operator, "hosts sync")
		})
	}

	l.want(0, "every revocation is kept", "bob", "certificates renew")
	for _, line := range lines {
		if !strings.Contains(l.read("a/api.keys"), line) {
			t.Errorf("the merged keys lack the line %s", line)
		}
	}
}
