package rotation

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

const (
	// stateVersion is the version of a state file that every release reads.
	stateVersion = 1
	// abandonedVersion is the newest version that this program reads. It marks a rollback, which an earlier
	// release would mistake for a rotation.
	abandonedVersion = 2

	// forgottenAfter is how long a rotation can be idle before rerunning the command is treated as a request
	// for a new one.
	forgottenAfter = 24 * time.Hour
)

// state is the content of the state file. Certificate rotations do not have one.
type state struct {
	Version int `json:"version"`
	Request

	// Step is the index of the current step. Written is set once that step's bundles have been published.
	Step    int  `json:"step"`
	Written bool `json:"written"`

	// Old and New are the credential before and after the rotation: the trusted CAs, the peer keys, or an API
	// key's secret.
	Old []byte `json:"old,omitempty"`
	New []byte `json:"new,omitempty"`
	// Expired is set if the CA or a certificate had already expired when the rotation began. Members may then
	// be unreachable until they have their new certificates.
	Expired bool `json:"expired,omitempty"`

	// Began is when the new credential was generated, and Moved is when the latest step was written. State
	// files from older releases have neither.
	Began time.Time `json:"began,omitzero"`
	Moved time.Time `json:"moved,omitzero"`
	// Forgotten is set if the rotation has been idle for so long that its new credential may itself be due
	// for rotation.
	Forgotten bool `json:"forgotten,omitempty"`

	// Abandoned is set during a rollback. Old and New are then swapped, so the same steps remove what the
	// rotation had added.
	Abandoned bool `json:"abandoned,omitempty"`
	// Former is the previous signing CA. It is nil if the CA has not been replaced, or if the directory had
	// none.
	Former *setup.StoredAuthority `json:"former,omitempty"`
	// FormerCertificates holds the certificates that a CA rotation replaced, by member name.
	FormerCertificates map[string][]byte `json:"former_certificates,omitempty"`
}

// stateFile returns the name of the file that exists while the rotation is unfinished.
func (q Request) stateFile() string {
	if q.Kind == rotationplan.APIKey {
		return "rotation-api-key-" + q.Key + ".json"
	}
	return "rotation-" + string(q.Kind) + ".json"
}

// readState reads q's state file. The error wraps fs.ErrNotExist if there is none.
func readState(dir *setup.Dir, q Request) (state, error) {
	text, err := dir.Read(q.stateFile())
	if err != nil {
		return state{}, err
	}
	s, err := parseState(text, q)
	if err != nil {
		return s, fmt.Errorf("%s: %w", dir.File(q.stateFile()), err)
	}

	if info, err := os.Stat(dir.File(q.stateFile())); err == nil && s.Began.IsZero() {
		s.Began = info.ModTime()
		s.Moved = info.ModTime()
	}
	return s, nil
}

// parseState parses text, and checks that it is a valid state file for q.
func parseState(text []byte, q Request) (s state, err error) {
	if json.Unmarshal(text, &s) != nil { // The error could quote a secret.
		return s, errors.New("the file is corrupt")
	}
	if s.Version > abandonedVersion {
		return s, fmt.Errorf("it has version %d, but this tidalctl only supports up to %d; upgrade tidalctl", s.Version, abandonedVersion)
	}

	sameCredential := s.Kind == q.Kind && s.Key == q.Key
	knownStep := s.Step >= 0 && s.Step < len(q.Steps())
	hasSecrets := len(s.Old) > 0 && len(s.New) > 0
	if !sameCredential || !knownStep || !hasSecrets {
		return s, errors.New("the file is corrupt, or belongs to another rotation")
	}
	return s, nil
}

func (r *Rotation) save() error {
	if r.state.Kind == rotationplan.Certificates {
		return nil
	}

	text, err := json.MarshalIndent(r.state, "", "  ")
	if err != nil {
		return err
	}
	return r.tx.Write(r.state.stateFile(), append(text, '\n'))
}

// holding indicates which of a rotation's credentials the bundles contain.
type holding int

const (
	holdsOthers holding = iota // the operator has changed the credential by hand, or another copy has
	holdsOld
	holdsBoth
	holdsNew
)

func (r *Rotation) holding() holding {
	p := r.state.procedure()
	old, next := p.parts(r.state.Old), p.parts(r.state.New)
	has := setOf(p.written(r))

	switch {
	case slices.Equal(has, setOf(old, next)):
		return holdsBoth
	case slices.Equal(has, setOf(old)):
		return holdsOld
	case slices.Equal(has, setOf(next)):
		return holdsNew
	}
	return holdsOthers
}

func setOf(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// overtaken reports whether the credential in the bundles matches no stage of this rotation. Continuing would
// then bring back something that the operator has revoked.
func (r *Rotation) overtaken() bool {
	switch r.holding() {
	case holdsBoth:
		return false
	case holdsOld:
		return r.state.Step > 0 || r.state.Written
	case holdsNew:
		return !r.atLastStep()
	}
	return true
}

func (r *Rotation) atLastStep() bool { return r.state.Step == len(r.Steps())-1 }

// Pending describes an unfinished rotation.
type Pending struct {
	Request
	Began time.Time
	// Last is set if the final step's bundles have been written. Only the members can then confirm whether
	// the rotation is complete.
	Last bool
	// Trusted lists the fingerprints of the CAs that remain after a CA rotation.
	Trusted []string
}

// Unfinished returns the rotations that have a state file in dir, skipping unreadable files.
func Unfinished(dir *setup.Dir) (all []Pending) {
	for _, q := range requestsIn(dir) {
		if s, err := readState(dir, q); err == nil {
			last := s.Written && s.Step == len(q.Steps())-1
			all = append(all, Pending{Request: q, Began: s.Began, Last: last, Trusted: authorityFingerprints(s.New)})
		}
	}
	return all
}

// requestsIn returns a Request for each rotation that may have a state file in dir.
func requestsIn(dir *setup.Dir) []Request {
	all := []Request{{Kind: rotationplan.Authority}, {Kind: rotationplan.PeerKey}}
	entries, _ := os.ReadDir(dir.Path) // The directory was just opened.
	for _, entry := range entries {
		if key, ok := strings.CutPrefix(entry.Name(), "rotation-api-key-"); ok && filepath.Ext(key) == ".json" {
			all = append(all, Request{Kind: rotationplan.APIKey, Key: strings.TrimSuffix(key, ".json")})
		}
	}
	return all
}

// Reconcile updates the unfinished rotations after tx has been refreshed from the hosts. A rotation that is
// still in progress on the hosts repeats its steps, because the directory may have been ahead of them. Any
// other rotation is over, and its files are set aside.
func Reconcile(tx *setup.Tx) (continuing []Request, err error) {
	for _, q := range requestsIn(tx.Dir) {
		if r := resumable(tx, q); r != nil {
			r.state.Step = min(r.state.Step, 1)
			r.state.Written = false
			continuing = append(continuing, q)
			err = errors.Join(err, r.save())
			continue
		}

		// While the state file remains, so must the CA that it refers to.
		if failed := tx.SetAside(q.stateFile()); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		if q.Kind == rotationplan.Authority {
			err = errors.Join(err, tx.SetAside(setup.NextAuthorityCert), tx.SetAside(setup.NextAuthorityKey))
		}
	}
	return continuing, err
}
