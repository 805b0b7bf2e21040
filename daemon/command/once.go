package command

import "fmt"

// A signal sent with a scoped token is counted only once. Its record carries a key whose receipt shows that
// it was already counted. Unlike with an idempotency key, a duplicate still updates the user's history. These
// keys require the "once" capability.
//
//	hash | sender 8 | signal 8 |
//
// A user's receipts are adjacent in the state, so deleting the user can find them without an index.

// onceBody is the Body of every key that OnceKey returns.
var onceBody = [16]byte([]byte("a signal of page"))

// SenderPrefix is the hash prefix shared by all of a sender's OnceKey keys.
type SenderPrefix [8]byte

// UserPrefix returns the prefix for signals sent by user.
func UserPrefix(user string) SenderPrefix { return senderPrefix("user", user) }

// TokenPrefix returns the prefix for signals sent with a token that has no user.
func TokenPrefix(token string) SenderPrefix { return senderPrefix("token", token) }

func senderPrefix(kind, name string) SenderPrefix {
	hash := HashKey("a page's "+kind, name) // API keys contain no spaces, so no client has this principal.
	return SenderPrefixOf(hash)
}

// SenderPrefixOf extracts the sender prefix from a key's hash.
func SenderPrefixOf(hash [16]byte) SenderPrefix { return SenderPrefix(hash[:len(SenderPrefix{})]) }

// Bounds returns the lowest and the highest hash with the prefix p.
func (p SenderPrefix) Bounds() (lowest, highest [16]byte) {
	for i := range highest {
		highest[i] = 0xff
	}
	copy(lowest[:], p[:])
	copy(highest[:], p[:])
	return lowest, highest
}

// OnceKey returns the key that deduplicates s by sender, collection, item and type. REQUIRES: s.Collection is
// set.
func OnceKey(sender SenderPrefix, s Signal) Key {
	hash := hash16(fmt.Appendf(sender[:], "%q %q %q", s.Collection, s.Item, s.Type))
	copy(hash[:], sender[:])
	return Key{Hash: hash, Body: onceBody}
}

// IsOnceBody reports whether a key or a receipt with this body is from OnceKey.
func IsOnceBody(body [16]byte) bool { return body == onceBody }

// KeyLastOnce attaches OnceKey(sender, s) to the most recently added record, which must be s.
func (w *Builder) KeyLastOnce(sender SenderPrefix, s Signal) { w.keyLast(OnceKey(sender, s)) }
