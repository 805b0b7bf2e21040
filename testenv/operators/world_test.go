//go:build soak

package operators

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/hosts"
	"github.com/tidaldb/tidal/ctl/verbs/install"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// world is a cluster with its operators, and what the bed knows about their wishes.
type world struct {
	t       *rapid.T
	root    string
	cluster cluster
	homes   []string // of the operators

	// copies are the directory as one of the operators had it after a command.
	copies []files
	// revoked has the credentials that some member has accepted, and then none.
	revoked map[string]bool
	// drafts has the secrets and the values that an operator has put into a file, and that no "bundle write" has taken.
	drafts map[string]bool

	years int // that have passed
	added int // members
	made  int // keys and values of a setting

	// rotatedIn has the year in which each credential was last the subject of a command.
	rotatedIn map[string]int
	// last is what the last command has said.
	last string
	// announced is what the last rotation has said, which names the other changes that its bundles carry.
	announced string
	// seen counts the kinds of events, which shows that the histories reach them.
	seen map[string]int
}

// files is the content of a directory, by relative paths.
type files map[string][]byte

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// commands returns only those that the operators need, because to build all takes longer than to run one.
func commands(base *ctl.Factory) []*cobra.Command {
	f := kit.NewFactory(base, commands)
	return []*cobra.Command{install.NewInitCmd(f), install.NewBundleCmd(f), hosts.NewRotateCmd(f)}
}

// run runs tidalctl for the user with a home directory. In the line, ~ stands for that directory.
func (w *world) run(home, line string) (exit int, said string) {
	io, out, errs := iostreams.Test()
	env := map[string]string{"HOME": home, "LANG": "C.UTF-8"}
	f := &ctl.Factory{IO: io, Env: func(name string) string { return env[name] }, Transport: w.cluster}

	exit = ctl.Run(context.Background(), f, commands, strings.Fields(strings.ReplaceAll(line, "~", home)))
	said = strings.ReplaceAll(out.String()+errs.String(), w.root, "")
	w.last = said
	if strings.HasPrefix(line, "rotate ") {
		w.announced = said
	}
	w.t.Logf("%s$ tidalctl %s\n%sexit %d", filepath.Base(home), strings.ReplaceAll(line, w.root, ""), said, exit)
	return exit, said
}

func (w *world) must(home, line string) string {
	w.t.Helper()
	exit, said := w.run(home, line)
	if exit != 0 {
		w.t.Fatalf("%s exits with %d", line, exit)
	}
	return said
}

func (w *world) read(path string) string {
	w.t.Helper()
	content, err := os.ReadFile(path)
	w.check(err)
	return string(content)
}

func (w *world) write(path, content string) {
	w.t.Helper()
	w.check(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)))
}

// keepCopy remembers the directory of an operator as it is now.
func (w *world) keepCopy(home string) {
	dir := os.DirFS(filepath.Join(home, "prod"))
	copied := files{}
	w.check(fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			copied[path], err = fs.ReadFile(dir, path)
		}
		return err
	}))
	w.copies = append(w.copies, copied)
}

// takeCopy replaces the directory of an operator.
func (w *world) takeCopy(home string, copied files) {
	dir := filepath.Join(home, "prod")
	w.check(os.RemoveAll(dir))
	for path, content := range copied {
		w.write(filepath.Join(dir, path), string(content))
	}
}

func bundleOf(home, member string) string { return filepath.Join(home, "prod", member+".bundle") }

// install runs "bundle install" on a host, and checks what has come of it. Unless asked is empty, no other credential may change than
// those that the rotation has announced.
func (w *world) install(h *host, path, flags, asked string) (installed bool) {
	before, formerChain := h.accepts, h.setup.Chain
	exit, said := w.run(filepath.Join(w.root, "root"), "bundle install "+path+" --dir "+h.dir+" "+flags)
	if exit != 0 {
		w.seen["a host refuses a bundle"]++
		if strings.Contains(said, "--overwrite") {
			w.t.Fatal("the refusal leads around itself")
		}
		return false
	}
	w.check(h.load())
	w.checkCertificate(h, formerChain, said)

	for credential, name := range h.accepts {
		switch {
		case before[credential] != "":
		case h.dropped[credential], w.revoked[credential]:
			w.t.Fatalf("%s accepts the revoked %s again", h.name, name)
		case w.drafts[credential]:
			w.t.Fatalf("%s accepts %s, which is an unfinished edit", h.name, name)
		case !w.mayChange(asked, name):
			w.t.Fatalf("the rotation of %s has given %s to %s", asked, name, h.name)
		}
	}
	for credential, name := range before {
		if h.accepts[credential] != "" {
			continue
		}
		if !w.mayChange(asked, name) {
			w.t.Fatalf("the rotation of %s has taken %s from %s", asked, name, h.name)
		}

		h.dropped[credential] = true
		w.revoked[credential] = w.cluster.accepting(credential) == 0
	}
	return true
}

// mayChange reports whether the bundles of a rotation may change a credential. Without a rotation, asked is empty.
func (w *world) mayChange(asked, name string) bool {
	key, isAPIKey := strings.CutPrefix(name, "api-key ")
	isAnnounced := isAPIKey && regexp.MustCompile(`the bundles also .*the API key `+key+`\b`).MatchString(w.announced)
	return asked == "" || name == asked || isAnnounced
}

// checkCertificate fails the test if an installation has undone a renewal, or has silently shortened the life of a certificate.
func (w *world) checkCertificate(h *host, former []api.Certificate, said string) {
	if strings.Contains(said, "keeps its certificate") {
		w.seen["a host keeps its renewed certificate"]++
	}

	now := h.setup.Chain
	if len(former) == 0 || !now[0].ExpiresAt.Before(former[0].ExpiresAt) {
		return
	}

	w.seen["a certificate ends sooner"]++
	if now[1].Fingerprint == former[1].Fingerprint && now[0].ValidFrom.Before(former[0].ValidFrom) {
		w.t.Fatalf("%s has lost its renewed certificate", h.name)
	}
	if !strings.Contains(said, "sooner") {
		w.t.Fatalf("the certificate of %s ends sooner, without a warning", h.name)
	}
}

// newHost installs a bundle on an empty machine, which then takes the place of the member of its name, if there is one.
func (w *world) newHost(name, path string) {
	dir, err := os.MkdirTemp(w.root, name+".")
	w.check(err)

	h := &host{name: name, dir: dir, dropped: map[string]bool{}}
	if w.install(h, path, "", "") {
		w.seen["a new machine becomes a member"]++
		w.retire(name)
		w.cluster[name] = h
	}
}

// retire takes a member out of the roster. What it alone has accepted is not revoked by that: nobody has asked for it.
func (w *world) retire(name string) { delete(w.cluster, name) }

// checkConnections fails the test if a member would refuse another one.
func (w *world) checkConnections() {
	for _, from := range w.cluster {
		issuer := from.setup.Chain[len(from.setup.Chain)-1].Fingerprint
		for _, to := range w.cluster {
			if to.accepts[issuer] == "" || to.accepts[from.setup.PeerKeys[0]] == "" {
				w.t.Fatalf("%s refuses the certificate or the peer key of %s", to.name, from.name)
			}
		}
	}
}

// credentials returns those of one name that any member accepts. For "certificates", they are the certificates that the members show.
func (w *world) credentials(name string) (all []string) {
	for _, h := range w.cluster {
		if name == "certificates" {
			all = append(all, h.setup.Chain[0].Fingerprint)
		}
		for _, credential := range slices.Sorted(maps.Keys(h.accepts)) {
			if h.accepts[credential] == name {
				all = append(all, credential)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// setting returns the value of the one setting that the operators change, on a host; empty: it is not set.
func (w *world) setting(h *host) string {
	_, value, _ := strings.Cut(w.read(h.file(bundle.Settings)), settingKey)
	return strings.TrimSpace(value)
}
