//go:build full || soak

package hosts_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

// addByHand appends a key to the file of one host.
func (l *lab) addByHand(host, name string) {
	l.t.Helper()
	l.check(l.append(host+"/api.keys", name+" read "+strings.Repeat(name[:1], 32)))
}

func TestRevoke_IsUnfinishedWhileAnEditHasTheKey(t *testing.T) {
	for name, faults := range map[string]string{"the member runs": "", "the member is stopped": "b.stopped"} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, "")
			l.addByHand("b", "intruder")
			l.addByHand("b", "local")

			l.during(faults, func() {
				l.want(exitcode.Partial, "hosts sync --take-edits b", "ann", "keys revoke intruder --yes --timeout 1s")
				l.want(exitcode.Partial, "not done on b", "ann", "keys revoke intruder --yes --timeout 1s")
			})

			// The advice must not give the key to the other hosts.
			l.want(0, "", "ann", "hosts sync --take-edits b --yes")
			l.expectKeys("local operator", "a", "b", "c")
		})
	}
}

func TestJobs_AreUnfinishedWhileAnEditRevivesAKey(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue stolen --roles read")
	former := l.read("b/api.keys")
	l.want(0, "", "ann", "keys revoke stolen --yes")
	l.write("b/api.keys", former)

	l.during("b.stopped", func() {
		l.want(exitcode.Partial, "the API key stolen, which was revoked", "ann", "keys revoke stolen --yes")
		l.want(exitcode.Partial, "the API key stolen, which was revoked", "ann", "hosts sync")
	})
	l.want(0, "", "ann", "hosts sync --take-edits b --yes")
	l.expectKeys("operator", "a", "b", "c")
}

func TestTakeEdits_KeepsTheKeysThatTheHostHasMissed(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue retired --roles read")
	l.during("b.down", func() {
		l.want(exitcode.Partial, "", "ann", "keys issue early --roles read")
		l.want(exitcode.Partial, "", "ann", "keys revoke retired --yes")
	})
	l.addByHand("b", "local")
	l.want(exitcode.Partial, "hosts sync --take-edits b", "ann", "keys issue shop --roles read")

	l.want(0, "the API key early, the API key shop", "ann", "hosts sync --take-edits b --yes")
	l.expectKeys("early local operator shop", "a", "b", "c")
}

func TestTakeEdits_RevokesWhatAnUpToDateHostHasDeleted(t *testing.T) {
	l := newLab(t, "")
	without := l.read("b/api.keys")
	l.want(0, "", "ann", "keys issue shop --roles read")
	l.write("b/api.keys", without)

	l.want(0, "", "ann", "hosts sync --take-edits b --yes")
	l.expectKeys("operator", "a", "b", "c")
}

func TestTakeEdits_KeepsTheSettingsThatTheHostHasMissed(t *testing.T) {
	l := newLab(t, "")
	l.check(l.append("c/tidal.yaml", "http: {cors_origins: [https://edit.example]}"))
	l.want(exitcode.Partial, "hosts sync --take-edits c", "ann", "config set drills.enabled=true --yes")

	l.want(0, "http.cors_origins", "ann", "hosts sync --take-edits c --yes")
	l.want(0, "the members are using the new settings", "ann", "config set drills.enabled=true --yes")
	for _, host := range []string{"a", "b", "c"} {
		setup, _, err := l.setupOf(host, l.path(host+".running"))
		l.check(err)
		if setup.Settings["drills.enabled"] != "true" || !strings.Contains(setup.Settings["http.cors_origins"], "edit.example") {
			t.Errorf("%s runs with\n%s", host, l.read(host+".running"))
		}
	}
}

func TestTakeEdits_RefusesWhatItCannotJoin(t *testing.T) {
	l := newLab(t, "")
	retired := l.read("b/peer.key")
	l.want(0, "", "ann", "rotate peer-key --yes --install")

	l.write("b/peer.key", l.read("b/peer.key")+retired)
	l.want(exitcode.Refused, "which was revoked", "ann", "hosts sync --take-edits b --yes")
	l.want(0, "", "ann", "hosts sync --overwrite --yes")

	l.addByHand("b", "local")
	l.check(l.append("ann/prod/api.keys", "draft read "+strings.Repeat("d", 32)))
	l.want(exitcode.Refused, "your own edit", "ann", "hosts sync --take-edits b --yes")
	l.expectKeys("operator", "a", "c")
}

// divert makes the settings of a host name a copy of its API keys, which no bundle changes.
func (l *lab) divert(host string) {
	l.t.Helper()
	l.write(host+"/my.keys", l.read(host, "api.keys"))
	l.write(host+"/tidal.yaml", strings.Replace(l.read(host, "tidal.yaml"), "key_file: api.keys", "key_file: my.keys", 1))
}

func TestJobs_DoNotVouchForOtherFilesOfKeys(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue shop --roles read")
	l.divert("c")

	l.want(exitcode.Partial, "different key or certificate files", "ann", "hosts sync")
	l.during("c.stopped", func() {
		for range 2 {
			l.want(exitcode.Partial, "different key or certificate files", "ann", "keys revoke shop --yes")
		}
		l.want(exitcode.Refused, "different key or certificate files", "ann", "hosts sync --take-edits c --yes")
		l.want(0, "", "ann", "hosts sync --overwrite --yes")
	})
}

func TestTakeEdits_OfAnOldCopyDeletesNothing(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue shop --roles read")
	former := l.read("c/api.keys")
	l.want(0, "", "ann", "rotate api-key shop --now --install --yes")
	l.want(0, "", "ann", "keys issue later --roles read")
	l.write("c/api.keys", former)
	l.addByHand("c", "own")

	l.want(0, "", "ann", "hosts sync --take-edits c --yes")
	l.expectKeys("later operator own shop", "a", "b", "c")
	if !strings.Contains(l.read("c/api.keys"), l.read("ann/prod/keys/shop.key")) {
		t.Error("the key has lost its new secret")
	}
}

func TestJobs_ReplaceAFileThatWasDeleted(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue shop --roles read")
	for _, line := range []string{"hosts sync", "keys revoke shop --yes"} {
		l.check(os.Remove(l.path("b/api.keys")))
		l.want(0, "", "ann", line)
	}
	l.expectKeys("operator", "a", "b", "c")
}

func TestJobs_WaitForAMemberThatRefusesTheOperator(t *testing.T) {
	l := newLab(t, "")
	l.check(exec.CommandContext(t.Context(), "cp", "-a", l.path("c"), l.path("c.frozen")).Run())
	l.write("c.frozen/api.keys", "former operate,read "+strings.Repeat("f", 32)+"\n")

	l.want(exitcode.Timeout, "refuses this tidalctl's key", "ann", "hosts sync --timeout 1s")
}

func TestRotations_NameTheEditsOnHosts(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue stolen --roles read")
	former := l.read("b/api.keys")
	l.want(0, "", "ann", "keys revoke stolen --yes")
	l.write("b/api.keys", former)

	said := l.want(0, "the API key stolen, which was revoked", "ann", "rotate certificates --install --yes")
	if !strings.Contains(said, "hosts sync --take-edits b") {
		t.Error("the rotation does not say how to settle the edit")
	}
}

// A member keeps the keys that it had before such a file.
func TestJobs_DoNotVouchForKeysWithAMistake(t *testing.T) {
	l := newLab(t, "")
	l.check(exec.CommandContext(t.Context(), "cp", "-a", l.path("b"), l.path("b.frozen")).Run())
	l.check(l.append("b/api.keys", "app read"))

	l.want(exitcode.Partial, "api.keys is invalid", "ann", "hosts sync")
	l.want(exitcode.Refused, "api.keys on b cannot be adopted", "ann", "hosts sync --take-edits b --yes")
}

func TestRevoke_HoldsForASecretThatItCouldNotRead(t *testing.T) {
	l := newLab(t, "")
	former := l.read("c/api.keys")
	l.want(0, "", "ann", "keys issue shop --roles read")
	l.write("c/api.keys", former)
	l.addByHand("c", "shop")
	l.addByHand("c", "local")

	l.during("c.no-login", func() {
		l.want(exitcode.NotFound, "the keys of c were not read", "ann", "keys revoke local --yes")
		l.want(exitcode.Partial, "not done on c", "ann", "keys revoke shop --yes")
	})
	l.want(0, "adopted without the key shop", "ann", "hosts sync --take-edits c --yes")
	l.expectKeys("local operator", "a", "b", "c")
}

func TestJobs_AreNotHeldUpByHarmlessEdits(t *testing.T) {
	l := newLab(t, "")
	l.check(l.append("c/tidal.yaml", "# a remark"))
	l.want(0, "", "ann", "keys issue shop --roles read")
	if !strings.Contains(l.read("c/tidal.yaml"), "a remark") {
		t.Error("the comment is gone, although the settings have not changed")
	}
	l.want(0, "", "ann", "config set drills.enabled=true --no-restart --yes")

	l.write("b/tidal.yaml", strings.Replace(l.read("b/tidal.yaml"), "key_file: api.keys", "key_file: ./api.keys", 1))
	l.want(0, "", "ann", "keys revoke shop --yes")
	l.expectKeys("operator", "a", "b", "c")
}
