// Package rotation replaces a credential of a running cluster in steps, of which none makes a request fail.
//
// A step changes files in the operator's directory and writes the bundles. The next step begins only when every member reports
// the credential as the directory has it. The new secrets and the position are stored before any other file changes, and every
// step can be repeated, so a rotation continues after a crash at any moment.
//
// Each credential has its own state file. A rotation that waits for clients therefore does not hold up another one.
//
// Callers: the command "rotate", and package runbooks for the titles of the steps.
package rotation

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/daemon/api"
)

// Kind is a type of credential, by the name of its command.
type Kind string

// The credentials that can be rotated.
const (
	Certificates Kind = "certificates"
	Authority    Kind = "authority"
	PeerKey      Kind = "peer-key"
	APIKey       Kind = "api-key"
)

// Request says what to rotate.
type Request struct {
	Kind Kind `json:"kind"`
	// Key is the name of the API key.
	Key string `json:"key,omitempty"`

	// CAFile, CAKeyFile and Certs are absolute paths, as in setup.Options. Without them, the new credentials are generated.
	CAFile    string `json:"ca_file,omitempty"`
	CAKeyFile string `json:"ca_key_file,omitempty"`
	Certs     string `json:"certs,omitempty"`
	// ValidDays is the lifetime of the new certificates, and of later ones; 0: as before.
	ValidDays int `json:"valid_days,omitempty"`
}

// stateFile returns the name of the file that exists while the rotation is unfinished.
func (q Request) stateFile() string {
	if q.Kind == APIKey {
		return "rotation-api-key-" + q.Key + ".json"
	}
	return "rotation-" + string(q.Kind) + ".json"
}

// Step is one change of the directory.
type Step struct {
	Title string // in the imperative
	// Clients says what clients must do before this step; empty: nothing.
	Clients string
	// Local is set if the step usually changes no bundle.
	Local bool

	// write changes the files. It can be repeated.
	write func(r *Rotation, now time.Time) error
}

// procedure is what differs between the kinds.
type procedure struct {
	// prepare checks the request, and fills in the new secrets of the state. It writes nothing.
	prepare func(r *Rotation, now time.Time) error
	steps   []Step
	// differs says how a member's credential differs from that of the directory; empty: it is the same.
	differs func(r *Rotation, member string, s api.Setup) (string, error)
}

func (q Request) procedure() procedure {
	switch q.Kind {
	case Certificates:
		return certificatesProcedure()
	case Authority:
		return authorityProcedure()
	case PeerKey:
		return peerKeyProcedure()
	default:
		return apiKeyProcedure(q.Key)
	}
}

// Steps returns the steps of the rotation.
func (q Request) Steps() []Step { return q.procedure().steps }

// stateVersion is the newest version of the state file that this program reads.
const stateVersion = 1

// state is the content of the state file.
type state struct {
	Version int `json:"version"`
	Request

	// Step is the index of the current step. Written is set once the files and the bundles have its changes.
	Step    int  `json:"step"`
	Written bool `json:"written"`

	// Old and New are the credential before and after: the trusted authorities, the peer keys, or the secret of an API key.
	Old []byte `json:"old,omitempty"`
	New []byte `json:"new,omitempty"`
	// Expired is set if the authority, or in a rotation of the certificates one of them, had expired at the beginning. Members may
	// then be unreachable until they have their new certificates.
	Expired bool `json:"expired,omitempty"`
}

// Rotation is one rotation in an operator's directory. It is not safe for concurrent use.
type Rotation struct {
	dir   *setup.Dir
	state state
	begun bool

	// generated is the new authority until begin has stored it.
	generated *setup.Authority
}

// RefusedError says why a rotation cannot begin or go on. Nothing was changed.
type RefusedError struct{ Code, Detail string }

func (e *RefusedError) Error() string { return e.Detail }

// The codes of a RefusedError.
const (
	CodeUnfinished    = "rotation_unfinished"
	CodeBusy          = "rotation_running"
	CodeMembersDiffer = "members_differ"
	CodeUnknownKey    = "unknown_key"
)

// Open returns the unfinished rotation of a credential, or else plans a new one. It writes nothing.
func Open(dir *setup.Dir, q Request, now time.Time) (*Rotation, error) {
	r := &Rotation{dir: dir, state: state{Version: stateVersion, Request: q}}
	text, err := dir.Read(q.stateFile())
	if errors.Is(err, fs.ErrNotExist) {
		return r, r.plan(now)
	}
	if err != nil {
		return nil, err
	}

	r.begun = true
	r.state, err = parseState(text, q)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir.File(q.stateFile()), err)
	}

	hasOptions := q != Request{Kind: q.Kind, Key: q.Key}
	if hasOptions && q != r.state.Request {
		return nil, &RefusedError{CodeUnfinished, "an unfinished rotation was begun with other files or another lifetime; finish it first, without these flags"}
	}
	return r, nil
}

// plan prepares a new rotation. A mistake in the settings would otherwise stop it in its first step.
func (r *Rotation) plan(now time.Time) error {
	for _, m := range r.dir.Members {
		if err := r.dir.CheckShared(m); err != nil {
			return err
		}
	}
	return r.state.procedure().prepare(r, now)
}

// parseState reads the state file of q.
func parseState(text []byte, q Request) (s state, err error) {
	if json.Unmarshal(text, &s) != nil { // The error could quote a secret.
		return s, errors.New("the file is damaged")
	}
	if s.Version > stateVersion {
		return s, fmt.Errorf("it has version %d, and this tidalctl reads up to %d; upgrade tidalctl", s.Version, stateVersion)
	}

	sameCredential := s.Kind == q.Kind && s.Key == q.Key
	knownStep := s.Step >= 0 && s.Step < len(q.Steps())
	hasSecrets := q.Kind == Certificates || len(s.Old) > 0 && len(s.New) > 0
	if !sameCredential || !knownStep || !hasSecrets {
		return s, errors.New("the file is damaged, or belongs to another rotation")
	}
	return s, nil
}

// Begun reports whether the rotation has a state file.
func (r *Rotation) Begun() bool { return r.begun }

// Dir returns the directory, as it was last read.
func (r *Rotation) Dir() *setup.Dir { return r.dir }

// Request returns the request with which the rotation was begun.
func (r *Rotation) Request() Request { return r.state.Request }

// Step returns the index of the current step. All earlier steps are complete.
func (r *Rotation) Step() int { return r.state.Step }

// begin stores the new secrets.
func (r *Rotation) begin() error {
	if r.generated != nil {
		if err := r.dir.WriteAuthority(r.generated, nextAuthorityCert, nextAuthorityKey); err != nil {
			return err
		}
	}
	if err := r.save(); err != nil {
		return err
	}

	r.begun = true
	return nil
}

// write puts the current step into the files and the bundles.
func (r *Rotation) write(now time.Time) error {
	if err := r.reopen(); err != nil {
		return err
	}
	if err := r.state.Steps()[r.state.Step].write(r, now); err != nil {
		return err
	}

	// The cluster exists, so no later bundle may let empty disks create it again.
	if r.dir.CreateUntil.After(now) {
		r.dir.CreateUntil = time.Unix(0, 0).UTC()
	}
	if err := r.dir.WriteBundles(); err != nil {
		return err
	}

	r.state.Written = true
	return r.save()
}

// reopen reads the list of members again, because "bundle add" may have run during a wait.
func (r *Rotation) reopen() error {
	dir, err := setup.Open(r.dir.Path)
	if err == nil {
		r.dir = dir
	}
	return err
}

func (r *Rotation) advance() error {
	r.state.Step++
	r.state.Written = false
	return r.save()
}

// finish deletes the state, and with it the last copy of the old secret.
func (r *Rotation) finish() error {
	if r.state.Kind == Authority {
		if err := errors.Join(r.dir.Delete(nextAuthorityKey), r.dir.Delete(nextAuthorityCert)); err != nil {
			return err
		}
	}
	return r.dir.Delete(r.state.stateFile())
}

func (r *Rotation) save() error {
	text, err := json.MarshalIndent(r.state, "", "  ")
	if err != nil {
		return err
	}
	return r.dir.Write(r.state.stateFile(), append(text, '\n'))
}
