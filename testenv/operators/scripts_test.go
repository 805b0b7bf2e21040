//go:build soak

package operators

import (
	"strings"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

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
	if exit, _ := w.run(home, "rotate "+asked+" --clients-ready --timeout 1s"); exit == exitcode.Usage {
		w.t.Fatal("the script is asked for a confirmation")
	}
	w.installSome(home, asked)
}
