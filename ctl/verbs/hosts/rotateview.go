package hosts

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// These are the states reported by a dry run. Real runs report a rotation.Outcome.
const (
	statePlanned    = "planned"
	stateUnfinished = "unfinished"
)

// rotationAnswer is the output of rotate. It contains no secrets.
type rotationAnswer struct {
	Kind    string         `json:"kind"`
	Key     string         `json:"key,omitempty"`
	State   string         `json:"state"`
	Steps   []rotationStep `json:"steps"`
	Lagging []rotation.Lag `json:"lagging"` // the members that need their bundles
	// ClientFile is the absolute path of the file that clients need.
	ClientFile string `json:"client_file,omitempty"`
	// ExpiresAt is when the first of the new certificates expires.
	ExpiresAt *time.Time `json:"expires_at,omitempty"`
	// Warnings describes how the new certificates may affect clients.
	Warnings []string `json:"warnings,omitempty"`
	// OtherChanges describes what the bundles change besides the credential being rotated.
	OtherChanges []string `json:"other_changes,omitempty"`
	// RevokedInUse is set if the command has revoked a secret that was used in the five minutes before.
	RevokedInUse bool `json:"revoked_in_use,omitempty"`

	DryRun bool        `json:"dry_run"`
	Checks []api.Check `json:"checks,omitempty"` // set in a dry run
}

type rotationStep struct {
	Title string `json:"title"`
	Done  bool   `json:"done"`
}

func newRotationAnswer(r *rotation.Rotation, state string) rotationAnswer {
	q := r.Request()
	a := rotationAnswer{Kind: string(q.Kind), Key: q.Key, State: state, Lagging: []rotation.Lag{}, OtherChanges: r.OtherChanges()}

	finished := state == string(rotation.Finished)
	done := r.Step()
	if finished || state == string(rotation.Abandoned) || state == string(rotation.AwaitingClients) {
		done++
	}
	for i, step := range r.Steps() {
		a.Steps = append(a.Steps, rotationStep{Title: step.Title, Done: i < done})
	}

	if q.Kind == rotationplan.Authority {
		a.ClientFile = r.Dir().File(setup.ClientTrust)
	}
	if q.Kind == rotationplan.APIKey {
		a.ClientFile = r.Dir().File(rotationplan.KeyFile(q.Key))
	}
	if finished && (q.Kind == rotationplan.Certificates || q.Kind == rotationplan.Authority) {
		a.ExpiresAt = r.FirstExpiry()
	}

	a.Warnings = r.Warnings()
	if state != statePlanned && (q.Kind == rotationplan.Certificates || q.Kind == rotationplan.Authority) {
		a.Warnings = slices.Concat(a.Warnings, r.Tx().ClientWarnings())
	}
	return a
}

func (o *rotateOptions) document(r *rotation.Rotation, a rotationAnswer) output.Document {
	return output.Document{Kind: "rotation", Value: a, Names: []string{a.State}, View: func(bool) output.View {
		switch rotation.Outcome(a.State) {
		case rotation.Finished:
			return o.finishedView(r, a)
		case rotation.Abandoned:
			if r.Void() {
				return output.View{Headline: "the rotation is cancelled, and your edit of the credential is kept"}
			}
			return output.View{Headline: "the rotation is abandoned"}
		case rotation.AwaitingBundles:
			return output.View{
				Headline: fmt.Sprintf("the bundles of step %d of %d are written: %s", r.Step()+1, len(a.Steps), a.Steps[r.Step()].Title),
				Sections: []output.Section{
					{Title: "install each on its host, for example with:", Lines: installCommands(a.Lagging)},
					{Title: "then check the members, and continue:", Lines: []string{o.f.Commands(o.again(o.ClientsReady || o.Now))}},
				},
				Notes: asWarnings(a.Warnings),
			}
		case rotation.AwaitingClients:
			v := output.View{
				Headline: "the rotation is waiting for you: " + r.Steps()[r.Step()+1].Clients,
				Sections: []output.Section{{Title: "then continue:", Lines: []string{o.f.Commands(o.again(true))}}},
			}
			if a.ClientFile != "" {
				v.Notes = []string{"the file is " + a.ClientFile}
			}
			v.Notes = append(v.Notes, asWarnings(a.Warnings)...)
			return v
		default:
			return previewView(a)
		}
	}}
}

func (o *rotateOptions) finishedView(r *rotation.Rotation, a rotationAnswer) output.View {
	v := output.View{Headline: "the rotation is finished"}
	if a.ExpiresAt != nil {
		v.Notes = append(v.Notes, "the certificates are valid until "+a.ExpiresAt.Format(time.DateOnly))
	}
	if a.ExpiresAt != nil && r.EndsWithAuthority(*a.ExpiresAt) {
		v.Notes = append(v.Notes, "that is when the CA expires; for a later date, run: tidalctl rotate authority")
	}
	if a.Kind == string(rotationplan.Authority) {
		v.Notes = append(v.Notes, "clients trust the old CA until you give them "+a.ClientFile+" again")
	}
	if a.Kind == string(rotationplan.APIKey) {
		v.Notes = append(v.Notes, "the new key is in "+a.ClientFile)
	}
	if r.Forgotten() || o.continues && o.Now {
		v.Notes = append(v.Notes, "warning: the new credential was created by an earlier command; if it may have leaked too, run this command again")
	}

	v.Notes = append(v.Notes, asWarnings(a.Warnings)...)
	return v
}

func asWarnings(texts []string) (notes []string) {
	for _, warning := range texts {
		notes = append(notes, "warning: "+warning)
	}
	return notes
}

func previewView(a rotationAnswer) output.View {
	t := kit.Table("step", "done", "title")
	for i, step := range a.Steps {
		done := "no"
		if step.Done {
			done = "yes"
		}
		kit.AddRow(&t, fmt.Sprint(i+1), done, step.Title)
	}

	effect := len(a.Checks) - 1
	v := output.View{Headline: "dry run: " + a.Checks[effect].Detail + "; nothing changed", Sections: []output.Section{t}}
	for _, c := range a.Checks[:effect] {
		v.Notes = append(v.Notes, c.Detail)
	}
	if len(a.Lagging) > 0 {
		v.Notes = append(v.Notes, "it is waiting for "+rotation.Lags(a.Lagging).String())
	}
	return v
}
