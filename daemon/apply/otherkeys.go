package apply

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
)

// A client whose API key has several secrets may have used its idempotency key with any of them. See command.OtherKeys.

// bearing says how much a receipt of one of those secrets has to do with a request. The receipt with the greatest bearing decides.
type bearing int

const (
	// unrelated is a receipt of a different request. Earlier releases accept the same key for different requests with different secrets.
	unrelated bearing = iota
	// fencing is such a receipt where either request is a fence, which asks whether the key was used for anything else.
	fencing
	// partlyApplied is a receipt of the same request, which some of its collections lack.
	partlyApplied
	// fullyApplied is a receipt of the same request for all of its collections.
	fullyApplied
)

// bearingOf returns the bearing of r, which may be nil, on a request that has the hash body with the secret of r.
func (u *keyUse) bearingOf(r *receipt, body [16]byte) bearing {
	switch {
	case r == nil:
		return unrelated
	case r.Matches(body, u.named) && u.isCoveredBy(&r.Receipt):
		return fullyApplied
	case r.Matches(body, u.named):
		return partlyApplied
	case u.isFence, r.FirstUsed != 0 && len(r.Scopes) == 0:
		return fencing
	}
	return unrelated
}

// isCoveredBy reports whether all collections of the request have the effects of r.
func (u *keyUse) isCoveredBy(r *entity.Receipt) bool {
	return !slices.ContainsFunc(u.named, func(c *entity.Collection) bool { return !r.Covers(c) })
}

// findUse sets use.stored. If that is the receipt of another secret, the request goes on as if it had come with that secret.
func (w *writer) findUse(use *keyUse) (err error) {
	use.stored, err = w.find(use.Hash)
	if err != nil || len(use.others) == 0 {
		return err
	}

	greatest := use.bearingOf(use.stored, use.Body)
	for _, other := range use.others {
		r, err := w.find(other.Hash)
		if err != nil {
			return err
		}

		if b := use.bearingOf(r, other.Body); b > greatest {
			greatest = b
			use.Key = other
			use.stored = r
		}
	}
	return nil
}

// isFence reports whether a write is one signal to a collection that does not exist. The Go client sends such a write with the key of a
// lost request. If the key is refused, that request was applied, and otherwise it never will be.
func (t *txn) isFence(records command.Records) bool {
	return records.Len() == 1 && records.Next() && records.Kind() == command.RecordSignal && t.collectionOf(records) == nil
}
