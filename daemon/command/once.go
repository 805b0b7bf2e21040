package command

import "fmt"

// The signal of a token counts once. Its record has a key whose receipt shows that it was counted. Unlike an idempotency key, this
// key does not keep a repetition from the history of its user. It needs the capability once.
//
//	hash | sender 8 | signal 8 |
//
// The receipts of a user are adjacent in the state, so the deletion of the user finds them without an index.

// onceBody is the Body of every key of OnceKey.
var onceBody = [16]byte([]byte("a signal of page"))

// SenderPrefix is the beginning of the hash in all keys of OnceKey with the same sender.
type SenderPrefix [8]byte

// UserPrefix returns the prefix of the signals of a user.
func UserPrefix(user string) SenderPrefix { return senderPrefix("user", user) }

// TokenPrefix returns the prefix of the signals of a token that has no user.
func TokenPrefix(token string) SenderPrefix { return senderPrefix("token", token) }

func senderPrefix(kind, name string) SenderPrefix {
	hash := HashKey("a page's "+kind, name) // The name of an API key has no space, so no client has this principal.
	return SenderPrefixOf(hash)
}

// SenderPrefixOf returns the prefix in the hash of a key.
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

// OnceKey returns the key with which s counts once for its sender, collection, item and type. REQUIRES: s names its collection.
func OnceKey(sender SenderPrefix, s Signal) Key {
	hash := hash16(fmt.Appendf(sender[:], "%q %q %q", s.Collection, s.Item, s.Type))
	copy(hash[:], sender[:])
	return Key{Hash: hash, Body: onceBody}
}

// IsOnceBody reports whether a key or a receipt with this body is from OnceKey.
func IsOnceBody(body [16]byte) bool { return body == onceBody }

// KeyLastOnce gives the last added record, which is s, the key of OnceKey.
func (w *Builder) KeyLastOnce(sender SenderPrefix, s Signal) { w.keyLast(OnceKey(sender, s)) }
