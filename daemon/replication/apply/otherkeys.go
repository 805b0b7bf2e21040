package apply

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// A client whose API key has several secrets may have used its idempotency key with any of them. See command.OtherKeys.

// findUse sets use.stored. If the receipt was stored under another secret, the request continues as if it had
// been sent with that secret. Such a receipt only applies to an identical request, because earlier releases
// allow a key to be reused for a different request under a different secret.
func (w *writer) findUse(use *keyUse) (err error) {
	if err := w.addKeyOfRetry(use); err != nil {
		return err
	}

	use.stored, err = w.find(use.Hash)
	if err != nil || len(use.others) == 0 {
		return err
	}

	found := use.stored != nil && use.stored.Matches(use.Body, use.named)
	for _, other := range use.others {
		r, err := w.find(other.Hash)
		if err != nil {
			return err
		}
		if r == nil {
			continue
		}

		switch same := r.Matches(other.Body, use.named); {
		case same && found:
			use.stored = withScopesOf(use.stored, r, use.named)
			if w.m.features.Has(ident.CapResend) {
				use.stored.ID = laterEntry(use.stored.ID, r.ID) // The signals of the later entry may have survived a merge or a reset.
			}
		case same, use.isFence && !found:
			use.Key = other
			use.stored = r
			found = same
		}
	}
	return nil
}

// An outbox can hold a request from before a rotation, whose other keys lack the new secret. They cannot be added at
// delivery, because the outbox has only hashes. A request with other keys therefore leaves a link under each of them: a
// marker whose Body is the hash of the request's receipt.

// linkOtherKeys stores the links to the receipt of a request that was applied for the first time.
func (w *writer) linkOtherKeys(use *keyUse) error {
	if use.earlier != nil || !w.m.features.Has(ident.CapResend) {
		return nil
	}

	for _, other := range use.others {
		if err := w.putMarker(linkHash(other), entity.Receipt{Body: use.Hash, ID: w.id}); err != nil {
			return err
		}
	}
	return nil
}

// addKeyOfRetry adds to use.others the key under which a retry has overtaken the current outbox operation, if any.
func (w *writer) addKeyOfRetry(use *keyUse) error {
	if w.origin.IsZero() || !w.m.features.Has(ident.CapResend) {
		return nil
	}

	link, err := w.find(linkHash(use.Key))
	if err != nil || link == nil {
		return err
	}
	retry, err := w.find(link.Body)
	if err != nil || retry == nil {
		return err
	}

	use.others = append(use.others, command.Key{Hash: link.Body, Body: retry.Body})
	return nil
}

// linkHash includes the key's Body, so that a link only applies to an identical request.
func linkHash(key command.Key) [16]byte {
	return command.HashKey("other secret", string(key.Hash[:])+string(key.Body[:]))
}

// withScopesOf returns a copy of r extended to each of collections that other covers. A request can have two
// receipts if a collection was restored from a cluster that received it with a different secret.
func withScopesOf(r, other *receipt, collections []*entity.Collection) *receipt {
	merged := *r
	for _, c := range collections {
		if other.Covers(c) && !merged.Covers(c) {
			scope, _ := other.ScopeOf(c.ID)
			scope.Collection = c.ID
			merged.Scopes = append(slices.Clip(merged.Scopes), scope)
		}
	}
	return &merged
}

// isFence reports whether a write is the Go client's fence: a no-op that reuses the idempotency key of a
// request whose outcome is unknown. If the fence is rejected as a key mismatch, that request was applied, and
// otherwise it never will be. Both guarantees must hold whichever secret the request used.
func (t *txn) isFence(records command.Records) bool {
	if records.Len() != 1 || !records.Next() || records.Kind() != command.RecordSignal {
		return false
	}

	const name = "fence"
	s := records.Signal()
	return s.Item == name && s.Type == name && t.m.collections[s.Collection] == nil
}

// useUpKeys stores a fence's receipt under each of keys that does not have a receipt yet.
func (w *writer) useUpKeys(keys []command.Key, refused []entity.Refusal) error {
	for _, key := range keys {
		stored, err := w.find(key.Hash)
		if err != nil {
			return err
		}
		if stored == nil {
			w.remember(&keyUse{Key: key}, false, refused)
		}
	}
	return nil
}
