//go:build soak

package operators

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
)

// This file has the habits that operators have from 0.4.0.

// deleteAndRotate relies on a rotation to take the deletion of a key to the hosts.
func (w *world) deleteAndRotate(home string) {
	secret := w.deleteKey(home)
	asked := rapid.SampledFrom(rotations).Draw(w.t, "rotation")
	w.rotatedIn[asked] = w.years
	line := "rotate " + asked + " --yes"
	if asked != "certificates" {
		line += " --now"
	}

	if w.repeat(home, line, asked) && secret != "" {
		w.seen["a rotation follows a deletion"]++
		if w.cluster.accepting(secret) > 0 {
			w.t.Fatalf("the rotation of %s is finished, and the deleted key still works", asked)
		}
	}
}

// rotateInAScript switches a client that has worked until that moment, and has no --yes for the second command.
func (w *world) rotateInAScript(home string) {
	const asked = "api-key gateway"
	w.rotatedIn[asked] = w.years
	w.repeat(home, "rotate "+asked+" --yes", asked)
	if !strings.HasPrefix(w.last, "awaiting_clients") {
		return
	}

	h := w.someHost()
	for secret, name := range h.accepts {
		if name == asked {
			h.use(secret)
		}
	}

	w.seen["a script says that its clients are ready"]++
	if exit, _ := w.run(home, "rotate "+asked+" --clients-ready --timeout 1s"); exit == ctl.ExitUsage {
		w.t.Fatal("the script is asked for a confirmation")
	}
	w.installSome(home, asked)
}

// writeAfterTimer ships a directory whose certificates end sooner than those that a timer has installed from its own copy.
func (w *world) writeAfterTimer(home string) {
	w.rotatedIn["certificates"] = w.years
	w.repeat(home, "rotate certificates --yes --valid-days 3000", "certificates")
	w.renewIn(w.copyForTimer(home))
	w.ship(home)
}

// copyForTimer returns a home with a copy of an operator's directory.
func (w *world) copyForTimer(home string) string {
	timer := filepath.Join(w.root, "timer")
	w.keepCopy(home)
	w.takeCopy(timer, w.copies[len(w.copies)-1])
	return timer
}

// renewWithRelease is a timer that runs tidalctl 0.4.0, in the directory of an operator or in a copy of it.
func (w *world) renewWithRelease(home string) {
	if rapid.Bool().Draw(w.t, "in a copy") {
		home = w.copyForTimer(home)
	}
	w.renewIn(home)
}

func (w *world) renewIn(home string) {
	w.check(client.Sleep(w.t.Context(), time.Hour))
	d, err := setup.Begin(filepath.Join(home, "prod"))
	w.check(err)
	authority, err := d.Authority()
	if unfinished, _ := filepath.Glob(d.File("rotation-*")); err != nil || len(unfinished) > 0 {
		return
	}

	// That release knows neither editions nor unfinished edits.
	d.Serial++
	d.Recorded = false
	w.check(d.Save())
	w.takeDrafts(home)
	for _, m := range d.Members {
		certificate, err := authority.Issue(m, time.Now(), 3650*day)
		w.check(err)
		w.check(d.Write(setup.CertificateFile(m.Name), certificate))

		b := &bundle.Bundle{Manifest: bundle.Manifest{Cluster: d.Name, Origin: d.Origin, Serial: d.Serial, Member: m}}
		b.Files = map[string][]byte{bundle.Certificate: certificate}
		for _, name := range bundle.SharedFiles() {
			b.Files[name] = []byte(w.read(d.File(name)))
		}
		archive, err := b.Encode()
		w.check(err)
		w.write(d.BundlePath(m.Name), string(archive))

		h := w.cluster[m.Name]
		if h == nil || h.down {
			continue
		}
		onlyRenews := w.hasSharedFiles(h, b)
		if w.install(h, d.BundlePath(m.Name), "", "certificates") {
			w.seen["a host takes a renewal by 0.4.0"]++
		} else if onlyRenews {
			w.t.Fatalf("%s refuses a bundle that only renews its certificate", h.name)
		}
	}
}

func (w *world) hasSharedFiles(h *host, b *bundle.Bundle) bool {
	for _, name := range bundle.SharedFiles() {
		has, offered := []byte(w.read(h.file(name))), b.Files[name]
		if name == bundle.Settings {
			has, offered = memberlist.Rest(has), memberlist.Rest(offered)
		}
		if !bytes.Equal(has, offered) {
			return false
		}
	}
	return true
}

// isOfRelease reports whether 0.4.0 has written a bundle. The bed starts no machine from one, because its members all have editions.
func (w *world) isOfRelease(path string) bool {
	archive, err := os.ReadFile(path)
	w.check(err)
	b, err := bundle.Read(bytes.NewReader(archive))
	w.check(err)
	return b.Inferred
}
