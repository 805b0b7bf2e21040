package job

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

const (
	// revokedPrefix starts the tombstone comment that a revoked key leaves in the key file. The comment
	// reaches every host and operator with that file, and distinguishes a repeated revocation from a mistyped
	// name.
	revokedPrefix = "# revoked: "
	// maxRevokedComments limits the number of tombstone comments. The oldest are dropped first.
	maxRevokedComments = 100
)

// UnknownKeyError reports that no host has, or is known to have had, a key with this name.
type UnknownKeyError struct {
	Name  string
	Known []string
}

func (e *UnknownKeyError) Error() string { return fmt.Sprintf("there is no API key %q", e.Name) }

func (j *Job) keys() credential.KeyFile { return credential.KeyFileOf(j.Dir.Written(bundle.APIKeys)) }

// editKeys applies change to both the bundles' key file and the operator's copy.
func (j *Job) editKeys(change func(credential.KeyFile) credential.KeyFile) error {
	j.changed = true
	return j.Tx.Edit(bundle.APIKeys, func(text []byte) ([]byte, error) { return []byte(change(credential.KeyFileOf(text))), nil })
}

// IssueKey adds an API key with a new secret, and also writes the secret to rotationplan.KeyFile. If the key
// already exists with the same roles and collections, it keeps its secret.
func (j *Job) IssueKey(key auth.Principal) error {
	name := key.Name
	roles := slices.Sorted(slices.Values(key.Grants()))

	j.lacks = func(m survey.Member) string {
		if !accepts(m, name) {
			return "it does not accept the key " + name
		}
		return ""
	}

	if secrets := j.keys().Secrets(name); len(secrets) > 0 {
		return j.handOut(name, roles, secrets)
	}

	draft, err := j.Tx.Draft(bundle.APIKeys)
	if err != nil {
		return err
	}
	if len(credential.KeyFileOf(draft).Secrets(name)) > 0 {
		detail := j.Dir.File(bundle.APIKeys) + " has a line for " + name + " that is not in the bundles yet; delete it, or run tidalctl bundle write and tidalctl hosts sync"
		return &RefusedError{rotation.CodeUnwritten, detail}
	}

	secret := setup.NewAPIKeyFor(key.Roles)
	j.Tx.PutOwn(rotationplan.KeyFile(name), []byte(secret+"\n"))
	err = j.editKeys(func(keys credential.KeyFile) credential.KeyFile {
		return appendLine(forgetRevocations(keys, name), name+" "+strings.Join(roles, ",")+" "+secret)
	})
	if err != nil {
		return err
	}
	_, err = auth.ParseKeys(j.Dir.Written(bundle.APIKeys))
	return err
}

// handOut implements IssueKey for a key that already exists.
func (j *Job) handOut(name string, roles []string, secrets map[string]string) error {
	if has := j.keys().RolesOf(name); !slices.Equal(has, roles) {
		detail := fmt.Sprintf("the key %s exists with the roles %s; choose another name, or revoke that key first", name, strings.Join(has, ","))
		return &RefusedError{CodeKeyExists, detail}
	}
	if len(secrets) > 1 || secrets[""] == "" {
		return &RefusedError{CodeKeyExists, "the key " + name + " exists, and is being rotated; tidalctl rotate api-key " + name + " resumes the rotation"}
	}

	j.Note("the key " + name + " already exists, and keeps its secret")
	if j.DryRun {
		return nil
	}
	j.Tx.PutOwn(rotationplan.KeyFile(name), []byte(secrets[""]+"\n"))
	return j.Tx.Publish()
}

// RevokeKey removes all of the named key's secrets. It refuses to revoke the operator's key or token, the key
// that this tidalctl is using.
func (j *Job) RevokeKey(name, token string, now time.Time) error {
	j.lacks = func(m survey.Member) string {
		if accepts(m, name) {
			return "it still accepts the key " + name
		}
		return ""
	}

	secrets := slices.Collect(maps.Values(j.keys().Secrets(name)))
	switch {
	case slices.Contains(secrets, j.Dir.OperatorKey()), slices.Contains(secrets, token):
		return &RefusedError{CodeOperatorKey, "tidalctl itself uses the key " + name + ", and could no longer operate the cluster without it"}
	case len(secrets) == 0 && !j.hasHad(name):
		for _, h := range j.targets {
			if h.err != nil {
				j.Note("warning: the keys of " + h.Name + " were not read, and an edit there may contain this one: " + h.err.Error())
			}
		}
		return &UnknownKeyError{Name: name, Known: j.keys().Names()}
	}

	// Also revoke secrets that exist only in a host's local edit, so that no command copies them to the other
	// hosts.
	onlyEdited := j.revokeEdited(name)
	if len(secrets) == 0 && !onlyEdited {
		return nil
	}

	return j.editKeys(func(keys credential.KeyFile) credential.KeyFile {
		return appendLine(forgetRevocations(keys.With(name, nil), name), revokedPrefix+name+" on "+now.UTC().Format(time.DateOnly))
	})
}

// revokeEdited marks the named key's secrets as revoked if they exist on a host but not in the directory. It
// reports whether any revocation is new.
func (j *Job) revokeEdited(name string) (found bool) {
	for _, h := range j.targets {
		if h.err != nil {
			continue
		}

		keys := credential.KeyFileOf(h.files.Files[bundle.APIKeys])
		ofName := apiKeysIn(keys).Beyond(apiKeysIn(keys.With(name, nil)))
		found = j.Tx.NoteRevoked(ofName) || found
	}
	return found
}

// wasRevoked reports whether RevokeKey removed the named key, and the name has not been reused since.
func (j *Job) wasRevoked(name string) bool {
	hasComment := strings.Contains("\n"+string(j.keys()), "\n"+revokedPrefix+name+" ")
	return hasComment && len(j.keys().Secrets(name)) == 0
}

// hasHad reports whether a key that the directory lacks was revoked, or is still on a host.
func (j *Job) hasHad(name string) bool {
	if j.wasRevoked(name) {
		return true
	}
	return slices.ContainsFunc(j.targets, func(h *host) bool {
		return h.err == nil && len(credential.KeyFileOf(h.files.Files[bundle.APIKeys]).Secrets(name)) > 0
	})
}

// DiscardKey deletes a revoked key's leftover files from the directory: its secret and any rotation state.
func (j *Job) DiscardKey(ctx context.Context, name string) error {
	if err := j.Dir.Delete(rotationplan.KeyFile(name)); err != nil {
		return err
	}

	r, err := rotation.Open(j.Tx, rotation.Request{Kind: rotationplan.APIKey, Key: name}, time.Now())
	if unfinished := err == nil && r.Void(); !unfinished {
		return nil
	}
	_, _, err = r.Run(ctx, rotation.Options{})
	return err
}

// LastUse returns the number of milliseconds since any member last saw the named key, or nil if none has.
func (j *Job) LastUse(name string) (idleMS *int64) {
	for _, m := range j.Roster.Reporting() {
		for _, key := range m.Setup.APIKeys {
			if isNamed(key, name) && key.IdleMS != nil && (idleMS == nil || *key.IdleMS < *idleMS) {
				idleMS = key.IdleMS
			}
		}
	}
	return idleMS
}

func accepts(m survey.Member, name string) bool {
	return slices.ContainsFunc(m.Setup.APIKeys, func(key api.APIKey) bool { return isNamed(key, name) })
}

func isNamed(key api.APIKey, name string) bool {
	base, _ := auth.CutKeySuffix(key.Name)
	return base == name
}

// forgetRevocations removes the named key's tombstone comment, and trims the others to make room for a new
// one.
func forgetRevocations(keys credential.KeyFile, name string) credential.KeyFile {
	excess := strings.Count("\n"+string(keys), "\n"+revokedPrefix) - maxRevokedComments + 1

	var rest strings.Builder
	for line := range strings.Lines(string(keys)) {
		switch {
		case strings.HasPrefix(line, revokedPrefix+name+" "):
		case strings.HasPrefix(line, revokedPrefix) && excess > 0:
			excess--
		default:
			rest.WriteString(line)
		}
	}
	return credential.KeyFile(rest.String())
}
