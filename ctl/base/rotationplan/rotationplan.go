// Package rotationplan describes credential rotations for operators: the kinds of credentials, the command that
// rotates each, and its steps. It changes nothing. Package rotation performs these steps and the runbooks print
// them, so the two cannot disagree.
//
// Start reading at Steps.
package rotationplan

import "path"

// Kind is a type of credential, named after its rotate subcommand.
type Kind string

// The credentials that can be rotated.
const (
	Certificates Kind = "certificates"
	Authority    Kind = "authority"
	PeerKey      Kind = "peer-key"
	APIKey       Kind = "api-key"
)

// The paths in the cluster directory from which clients get their new credentials.
const (
	// ClientTrust is the CA file for applications.
	ClientTrust = "clients.pem"
	// KeysDir holds the secrets that rotations have generated for clients.
	KeysDir = "keys"
)

// KeyFile returns the file in the cluster directory that receives the named API key's new secret once all
// members accept it.
func KeyFile(name string) string { return path.Join(KeysDir, name+".key") }

// Command returns the command that begins or continues a rotation, without flags. key names the API key, and is
// ignored for other kinds.
func Command(kind Kind, key string) string {
	if kind == APIKey {
		return "tidalctl rotate " + string(kind) + " " + key
	}
	return "tidalctl rotate " + string(kind)
}

// Step is one step of a rotation, which makes one change to the cluster directory.
type Step struct {
	Title string // in the imperative
	// RollbackTitle replaces Title during a rollback, unless it is empty.
	RollbackTitle string
	// Clients describes what clients must do before this step, if anything.
	Clients string
	// Local is set if the step usually changes no bundle.
	Local bool
}

// Steps returns the steps of a rotation. key names the API key, and is ignored for other kinds.
//
// The state file of an unfinished rotation stores an index into this list, so the order must not change.
func Steps(kind Kind, key string) []Step {
	switch kind {
	case Certificates:
		return []Step{{Title: "give every member a new certificate"}}
	case Authority:
		return []Step{{
			Title: "trust the new authority beside the old one",
		}, {
			Title:         "give every member a certificate of the new authority",
			RollbackTitle: "give every member a certificate of the old authority again",
			Clients:       "give " + ClientTrust + ", which contains both CAs, to every client",
		}, {
			Title:         "stop trusting the old authority",
			RollbackTitle: "stop trusting the new authority",
		}}
	case PeerKey:
		return []Step{{
			Title: "accept the new peer key beside the old one",
		}, {
			Title:         "send the new peer key",
			RollbackTitle: "send the old peer key again",
		}, {
			Title:         "stop accepting the old peer key",
			RollbackTitle: "stop accepting the new peer key",
			Clients:       "replace the keys created by tidalctl fleet key, because revoking the old peer key invalidates them",
		}}
	default:
		return []Step{{
			Title: "accept the new key beside the old one",
		}, {
			Title:         "write the new key to " + KeyFile(key),
			RollbackTitle: "write the old key to " + KeyFile(key),
			Local:         true,
		}, {
			Title:         "revoke the old key",
			RollbackTitle: "revoke the new key",
			Clients:       "give " + KeyFile(key) + " to every client that uses the key",
		}}
	}
}
