//go:build full || soak

package hosts_test

import (
	"os"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/auth"
)

const (
	reinstate = " --override=revoked_credential"
	keysOfAnn = "ann/prod/api.keys"
)

// installAll installs the bundles in one of ann's directories on every host.
func (l *lab) installAll(dir string) {
	l.t.Helper()
	for _, host := range []string{"a", "b", "c"} {
		l.want(0, "", "ann", "bundle install ~/"+dir+"/"+host+".bundle --dir "+l.path(host))
	}
}

// deleteLine deletes the line of ann's key file whose first field is name.
func (l *lab) deleteLine(name string) {
	l.t.Helper()
	var kept strings.Builder
	for line := range strings.Lines(l.read(keysOfAnn)) {
		if !strings.HasPrefix(line, name+" ") {
			kept.WriteString(line)
		}
	}
	l.write(keysOfAnn, kept.String())
}

// issueAndRevoke returns the key file as it was before the key "stolen" was revoked.
func (l *lab) issueAndRevoke() string {
	l.t.Helper()
	l.want(0, "", "ann", "keys issue stolen --roles read")
	former := l.read(keysOfAnn)
	l.want(0, "", "ann", "keys revoke stolen --yes")
	return former
}

func TestRevoked_BundleWriteRefusesToReinstate(t *testing.T) {
	l := newLab(t, "")
	l.write(keysOfAnn, l.issueAndRevoke())

	before := l.read("ann/prod/a.bundle")
	for _, flags := range []string{"", " --yes", " --dry-run"} {
		l.want(exitcode.Refused, reinstate, "ann", "bundle write"+flags)
	}
	if l.read("ann/prod/a.bundle") != before {
		t.Fatal("a refused command wrote a bundle")
	}

	l.want(0, "", "ann", "bundle write"+reinstate)
	l.installAll("prod")
	l.expectKeys("operator stolen", "a", "b", "c")
}

func TestRevoked_BundleWriteStillRevokesAnotherKey(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue leaked --roles read")
	l.write(keysOfAnn, l.issueAndRevoke())
	l.deleteLine("leaked")

	l.want(0, "", "ann", "bundle write")
	l.installAll("prod")
	l.expectKeys("operator", "a", "b", "c")
}

func TestRevoked_NarrowingAKeyAgainReinstatesNothing(t *testing.T) {
	l := newLab(t, "")
	others := l.read(keysOfAnn)
	for _, roles := range []string{"read:posts", "read", "read:posts"} {
		l.write(keysOfAnn, others+"shop "+roles+" "+strings.Repeat("s", 32)+"\n")
		if said := l.want(0, "", "ann", "bundle write"); strings.Contains(said, "revoked") {
			t.Fatalf("the roles %s count as reinstated", roles)
		}
	}

	l.write(keysOfAnn, others+"shop read "+strings.Repeat("s", 32)+"\n")
	l.want(exitcode.Refused, "the role read of the API key shop", "ann", "bundle write")
}

func TestRevoked_DeletingAKeyRevokesItsOtherSecret(t *testing.T) {
	for _, command := range []string{"bundle write", "rotate certificates --yes"} {
		t.Run(command, func(t *testing.T) {
			l := newLab(t, "")
			l.want(0, "", "ann", "keys issue stolen --roles read")
			l.want(0, "", "ann", "rotate api-key stolen --install --yes")
			l.deleteLine("stolen")

			l.want(0, "", "ann", command)
			l.want(0, "", "ann", "bundle write")
			l.installAll("prod")
			l.expectKeys("operator", "a", "b", "c")
		})
	}
}

func TestRevoked_RefreshKeepsARevocationThatWasNotInstalled(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue stolen --roles read")
	l.want(0, "", "ann", "keys issue shop --roles read --collections posts")
	l.deleteLine("stolen")
	l.write(keysOfAnn, strings.Replace(l.read(keysOfAnn), "read:posts", "read", 1))
	l.want(0, "", "ann", "bundle write")

	l.want(0, "", "ann", "init prod --dir ~/prod --from "+l.path("a"))
	l.installAll("prod")
	l.expectKeys("operator shop", "a", "b", "c")
}

func TestRevoked_InitLeavesOutAKeyThatWasRestoredOnTheHost(t *testing.T) {
	l := newLab(t, "")
	l.write("b/api.keys", l.issueAndRevoke())

	l.want(0, "", "ann", "init prod2 d e f --dir ~/prod2 --from "+l.path("b"))
	if strings.Contains(l.read("ann/prod2/api.keys"), "stolen read") {
		t.Error("the new cluster inherits the revoked key")
	}

	l.want(0, "", "ann", "init prod --dir ~/prod --from "+l.path("b"))
	l.installAll("prod")
	l.expectKeys("operator", "a", "b", "c")
}

func TestRevoked_RefreshRefusesAPeerKeyThatWasRestoredOnTheHost(t *testing.T) {
	l := newLab(t, "")
	retired := l.read("b/peer.key")
	l.want(0, "", "ann", "rotate peer-key --yes --install")
	l.write("b/peer.key", l.read("b/peer.key")+retired)

	l.want(exitcode.Refused, "which was revoked", "ann", "init prod --dir ~/prod --from "+l.path("b"))
}

func TestRevoked_HostRefusesItInAnotherClustersBundle(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue stolen --roles read")
	l.want(0, "", "ann", "init prod2 a --dir ~/prod2 --from "+l.path("a"))
	l.want(0, "", "ann", "-c prod keys revoke stolen --yes")

	install := "bundle install ~/prod2/a.bundle --overwrite --dir " + l.path("a")
	l.want(exitcode.Refused, reinstate, "ann", install)
	l.expectKeys("operator", "a")

	l.want(0, "", "ann", install+reinstate)
	l.expectKeys("operator stolen", "a")
}

func TestRevoked_RotationRefusesARetiredAuthority(t *testing.T) {
	l := newLab(t, "")
	l.write("retired.pem", l.read("ann/prod/authority.pem"))
	l.write("retired.key", l.read("ann/prod/authority.key"))
	l.want(0, "", "ann", "rotate authority --install --now --yes")

	back := "rotate authority --install --now --yes --ca-file " + l.path("retired.pem") + " --ca-key-file " + l.path("retired.key")
	l.want(exitcode.Refused, reinstate, "ann", back)
	l.want(0, "", "ann", back+reinstate)
}

func TestRevoked_RefreshKeepsAKeyThatWasNarrowedAgainOnTheHost(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue shop --roles read --collections posts")
	narrow := l.read(keysOfAnn)
	l.write(keysOfAnn, strings.Replace(narrow, "read:posts", "read", 1))
	l.want(0, "", "ann", "bundle write")
	l.installAll("prod")
	l.write("b/api.keys", narrow)

	l.want(0, "", "ann", "init prod --dir ~/prod --from "+l.path("b"))
	l.installAll("prod")
	l.expectKeys("operator shop", "a", "b", "c")
}

func TestRevoked_TakeEditsRefusesAPeerKeyInAnOutdatedDirectory(t *testing.T) {
	l := newLab(t, "")
	l.addOperator("bob")
	retired := l.read("b/peer.key")
	l.want(0, "", "ann", "rotate peer-key --yes --install")
	l.write("b/peer.key", l.read("b/peer.key")+retired)

	l.during("a.down c.down", func() {
		l.want(exitcode.Refused, "which was revoked", "bob", "hosts sync --take-edits b --yes")
	})
}

// replaceMachines sets up new machines from an operator's directory, as a restore does after all hosts were lost.
func (l *lab) replaceMachines(operator string) {
	l.t.Helper()
	l.write("roster", "")
	for _, name := range []string{"a", "b", "c"} {
		l.check(os.RemoveAll(l.path(name)))
		l.want(0, "", operator, "bundle install ~/prod/"+name+".bundle --dir "+l.path(name))
	}
	l.write("roster", "a\nb\nc\n")
}

// suggestions returns the commands that an error suggests, without the program's name and any comment.
func suggestions(said string) (commands []string) {
	_, advice, _ := strings.Cut(said, "  try ")
	for line := range strings.Lines(advice) {
		line, _, _ = strings.Cut(line, "#")
		if command, found := strings.CutPrefix(strings.TrimSpace(line), "tidalctl "); found {
			commands = append(commands, command)
		}
	}
	return commands
}

func TestRevoked_RefreshRefusesWhatAStaleRestoreBroughtBack(t *testing.T) {
	for rotation, file := range map[string]string{
		"peer-key":         "peer.key",
		"authority":        "ca.pem",
		"api-key operator": "operator.key",
	} {
		t.Run(rotation, func(t *testing.T) {
			l := newLab(t, "")
			l.addOperator("bob")
			retired := l.read("a", file)
			finish := " --yes"
			if rotation != "peer-key" {
				finish += " --now"
			}
			l.want(0, "", "ann", "rotate "+rotation+" --install"+finish)

			l.replaceMachines("bob")
			l.want(0, "", "bob", "keys issue reports --roles read")

			before := l.read("ann/prod/written.json")
			said := l.want(exitcode.Refused, "revoked_credential", "ann", "certificates renew")
			for _, command := range []string{"certificates renew --dry-run", "hosts sync", "hosts fetch prod a", "init prod --from " + l.path("a")} {
				l.want(exitcode.Refused, reinstate, "ann", command)
			}
			if l.read("ann/prod/written.json") != before {
				t.Fatal("a refused command changed the directory")
			}

			advice := suggestions(said)
			if len(advice) != 2 {
				t.Fatalf("the error suggests %q, want a fetch and a rotation", advice)
			}
			l.want(0, "rotate "+rotation, "ann", advice[0])
			l.want(0, "", "ann", advice[1]+finish)
			l.want(0, "", "ann", "certificates renew")

			if strings.Contains(l.read("a", file), retired) {
				t.Errorf("the hosts still have the revoked %s", file)
			}
			l.expectKeys("operator reports", "a", "b", "c")
		})
	}
}

func TestRevoked_RenewalRevokesAgainIfAStaleRestoreChangedNothing(t *testing.T) {
	l := newLab(t, "")
	l.addOperator("bob")
	l.want(0, "", "ann", "rotate peer-key --install --yes")
	current := l.read("a/peer.key")
	l.replaceMachines("bob")

	l.want(exitcode.Refused, "hosts sync", "ann", "init prod --from "+l.path("a"))
	l.want(0, "", "ann", "certificates renew")
	if l.read("a/peer.key") != current {
		t.Error("the hosts do not have the current peer key")
	}
}

func TestRevoked_RefreshResumesARotationWhoseLastStepWasNotInstalled(t *testing.T) {
	l := newLab(t, "")
	for range 2 {
		l.want(0, "", "ann", "rotate peer-key --yes --timeout 1s -o name")
		l.installAll("prod")
	}
	l.want(0, "", "ann", "rotate peer-key --yes --timeout 1s -o name")
	l.addOperator("bob")
	l.want(0, "", "bob", "keys issue reports --roles read")

	l.want(0, "run tidalctl -c prod rotate peer-key --install", "ann", "certificates renew")
	l.want(0, "", "ann", "rotate peer-key --install --yes")
	if size := len(l.read("a/peer.key")); size != auth.PeerKeyBytes {
		t.Errorf("the hosts' peer key file has %d bytes, want one key", size)
	}
}
