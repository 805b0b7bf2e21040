// Package rotation replaces a running cluster's credentials in steps, none of which causes a request to fail.
//
// Each step changes one credential in the cluster directory and writes the bundles, leaving out all of the
// operator's edits except revocations. The next step begins only once every member reports the directory's
// version of the credential. The new secrets and the current step are stored before any other file changes,
// and every step is idempotent, so a rotation can resume after a crash at any point.
//
// Each credential has its own state file, so a rotation that is waiting for clients does not block another.
package rotation

import (
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
)

// Request specifies what to rotate.
type Request struct {
	Kind rotationplan.Kind `json:"kind"`
	// Key is the name of the API key.
	Key string `json:"key,omitempty"`

	// CAFile, CAKeyFile and Certs are absolute paths, as in setup.Options. Without them, the new credentials are generated.
	CAFile    string `json:"ca_file,omitempty"`
	CAKeyFile string `json:"ca_key_file,omitempty"`
	Certs     string `json:"certs,omitempty"`
	// ValidDays is the lifetime of the new certificates and of future ones. Zero keeps the current lifetime.
	ValidDays int `json:"valid_days,omitempty"`
	// AddNames and DropNames are comma-separated SANs to add and remove. They apply only to a certificate
	// rotation.
	AddNames, DropNames string `json:"-"`
}

// writeFunc performs one step, by changing the directory in memory. It is idempotent.
type writeFunc func(r *Rotation, now time.Time) error

// procedure holds the logic that is specific to one kind of credential.
type procedure struct {
	// prepare validates the request and puts the new secrets in the state. It writes nothing.
	prepare func(r *Rotation, now time.Time) error
	// writes has one entry for each step in rotationplan.Steps, in the same order.
	writes []writeFunc
	// differs describes how a member's credential differs from the directory's, or returns an empty string if
	// they match.
	differs func(r *Rotation, member string, s api.Setup) (string, error)

	// The remaining fields are nil for certificate rotations, which have no state file.

	// parts returns a string for each credential in the state's Old or New. written does the same for the
	// bundles.
	parts   func(content []byte) []string
	written func(r *Rotation) []string
	// usesNew reports whether a member depends on the new credential.
	usesNew func(r *Rotation, s api.Setup) bool
}

func (q Request) procedure() procedure {
	switch q.Kind {
	case rotationplan.Certificates:
		return certificatesProcedure()
	case rotationplan.Authority:
		return authorityProcedure()
	case rotationplan.PeerKey:
		return peerKeyProcedure()
	default:
		return apiKeyProcedure(q.Key)
	}
}

// Steps returns the steps of the rotation.
func (q Request) Steps() []rotationplan.Step { return rotationplan.Steps(q.Kind, q.Key) }

// Command returns the command that begins or continues the rotation, without flags.
func (q Request) Command() string { return rotationplan.Command(q.Kind, q.Key) }

// Rotation is one rotation in a cluster directory. It is not safe for concurrent use.
type Rotation struct {
	tx    *setup.Tx
	state state
	begun bool
	// void is set if the operator has changed the credential by hand since the rotation began.
	void bool

	// generated holds the new CA until begin has stored it.
	generated  *setup.Authority
	members    survey.Members // see CheckStart
	others     others
	warnings   []string
	reinstated []credential.Grant // see Reinstated
}

// RefusedError reports why a rotation cannot begin or continue. Nothing was changed.
type RefusedError struct{ Code, Detail string }

func (e *RefusedError) Error() string { return e.Detail }

// RefusedError codes.
const (
	CodeUnfinished    = "rotation_unfinished"
	CodeBusy          = "rotation_running"
	CodeMembersDiffer = "members_differ"
	CodeUnknownKey    = "unknown_key"
	CodeUnknownName   = "unknown_name"
	CodeUnwritten     = "unwritten_edit"
	CodeNotUsed       = "not_used"
	CodeNoRotation    = "no_rotation"
	CodeTooLate       = "rotation_too_far"
)

// Open resumes the unfinished rotation for q's credential, or plans a new one if there is none. It writes
// nothing.
func Open(tx *setup.Tx, q Request, now time.Time) (*Rotation, error) {
	r := &Rotation{tx: tx, state: state{Version: stateVersion, Request: q}}
	if q.Kind == rotationplan.Certificates {
		return r, r.openCertificates(now)
	}

	stored, err := readState(tx.Dir, q)
	if errors.Is(err, fs.ErrNotExist) {
		return r, r.plan(now)
	}
	if err != nil {
		return nil, err
	}

	r.begun = true
	r.state = stored

	// If the operator has revoked the old credential by hand, only the last step remains.
	if r.holding() == holdsNew && !r.atLastStep() {
		r.state.Step = len(r.Steps()) - 1
		r.state.Written = false
	}
	r.void = r.overtaken()
	r.state.Forgotten = r.state.Forgotten || now.Sub(r.state.Moved) > forgottenAfter

	hasOptions := q != Request{Kind: q.Kind, Key: q.Key}
	if hasOptions && q != r.state.Request {
		return nil, &RefusedError{CodeUnfinished, "an unfinished rotation was started with different files or a different lifetime; run the command without these flags to finish it, or with --abandon"}
	}
	return r, nil
}

// plan prepares a new rotation.
func (r *Rotation) plan(now time.Time) error {
	name := map[rotationplan.Kind]string{
		rotationplan.Certificates: bundle.Certificate,
		rotationplan.Authority:    bundle.Authorities,
		rotationplan.PeerKey:      bundle.PeerKeys,
		rotationplan.APIKey:       bundle.APIKeys,
	}[r.state.Kind]
	if bundle.LayoutOf(r.tx.Written(bundle.Settings))[name] == "" {
		return &RefusedError{CodeNotUsed, "the members do not use " + name + ", because " + r.tx.File(bundle.Settings) + " does not refer to it"}
	}

	r.state.Began = now
	r.state.Moved = now
	return r.state.procedure().prepare(r, now)
}

// refuseEdit keeps a rotation from overwriting a file that the operator has edited.
func (r *Rotation) refuseEdit(name string) error {
	if slices.Contains(r.tx.Edits(), name) {
		return r.unwritten(r.tx.File(name))
	}
	return nil
}

func (r *Rotation) unwritten(what string) error {
	return &RefusedError{CodeUnwritten, what + " has an edit that is not in the bundles yet; undo it, or run tidalctl bundle write and install the bundles"}
}

// CheckContinue returns a *RefusedError if the rotation cannot go forward.
func (r *Rotation) CheckContinue() error {
	if r.void {
		return &RefusedError{CodeUnfinished, "the credential was changed by hand during its rotation, and continuing would undo that; cancel the rotation with --abandon"}
	}
	return nil
}

// Begun reports whether the rotation continues an earlier command.
func (r *Rotation) Begun() bool { return r.begun }

// Reinstated returns the retired CAs that a new rotation would trust again. It is empty for a rotation that
// continues an earlier command.
func (r *Rotation) Reinstated() []credential.Grant { return r.reinstated }

// Began returns when the new credential was generated.
func (r *Rotation) Began() time.Time { return r.state.Began }

// Forgotten reports whether the rotation has been idle for at least a day, or for an unknown time. Finishing
// it would then not replace the credential that clients or members have been using in the meantime.
func (r *Rotation) Forgotten() bool { return r.state.Forgotten && !r.state.Abandoned }

// Void reports whether the operator has changed the credential by hand, in which case abandoning the rotation
// changes no bundles.
func (r *Rotation) Void() bool { return r.void }

// Abandoned reports whether the rotation is rolling back to the old credential.
func (r *Rotation) Abandoned() bool { return r.state.Abandoned }

// Dir returns the directory, as it was last read.
func (r *Rotation) Dir() *setup.Dir { return r.tx.Dir }

// Tx returns the transaction in which the rotation changes the directory.
func (r *Rotation) Tx() *setup.Tx { return r.tx }

// Request returns the request that started the rotation.
func (r *Rotation) Request() Request { return r.state.Request }

// Steps returns the rotation's steps, with their rollback titles if it was abandoned.
func (r *Rotation) Steps() []rotationplan.Step {
	steps := r.state.Steps()
	for i := range steps {
		if r.state.Abandoned && steps[i].RollbackTitle != "" {
			steps[i].Title = steps[i].RollbackTitle
			steps[i].Clients = ""
		}
	}
	return steps
}

// Step returns the index of the current step. All earlier steps are complete.
func (r *Rotation) Step() int { return r.state.Step }

// Written reports whether the bundles for the current step have been written.
func (r *Rotation) Written() bool { return r.state.Written }

// Warnings returns the warnings collected so far while planning, checking and running the rotation.
func (r *Rotation) Warnings() []string { return r.warnings }

func (r *Rotation) warn(text string) {
	if !slices.Contains(r.warnings, text) {
		r.warnings = append(slices.Clip(r.warnings), text)
	}
}

// begin stores the new secrets.
func (r *Rotation) begin() error {
	if r.generated != nil {
		if err := r.tx.WriteAuthority(r.generated, setup.NextAuthorityCert, setup.NextAuthorityKey); err != nil {
			return err
		}
	}
	if err := r.save(); err != nil {
		return err
	}

	r.begun = true
	return nil
}

// write applies the current step to the directory and publishes the bundles.
func (r *Rotation) write(now time.Time) error {
	if err := r.reopen(); err != nil {
		return err
	}

	// Another command may have written bundles while this one waited.
	if r.state.Kind != rotationplan.Certificates && r.overtaken() {
		r.void = true
		return r.CheckContinue()
	}
	if err := r.state.procedure().writes[r.state.Step](r, now); err != nil {
		return err
	}

	r.tx.NoteCreated(now)
	if err := r.tx.Publish(); err != nil {
		return err
	}

	r.state.Written = true
	r.state.Moved = time.Now()
	return r.save()
}

// reopen reads the directory again, because "bundle add" may have run during a wait.
func (r *Rotation) reopen() error {
	dir, err := setup.Begin(r.tx.Path)
	if err == nil {
		r.tx = dir
	}
	return err
}

func (r *Rotation) advance() error {
	r.state.Step++
	r.state.Written = false
	return r.save()
}

// finish deletes the state file, and with it the last copy of the old secret. It does this for certificate
// rotations too, because an earlier release kept a state file for them.
func (r *Rotation) finish() error {
	if r.renews() && !r.void {
		if err := r.tx.ConfirmRenewal(); err != nil {
			return err
		}
	}
	if r.state.Kind == rotationplan.Authority {
		if err := errors.Join(r.tx.Delete(setup.NextAuthorityKey), r.tx.Delete(setup.NextAuthorityCert)); err != nil {
			return err
		}
	}
	return r.tx.Delete(r.state.stateFile())
}
