package apply

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
)

// A client whose API key has several secrets may have used its idempotency key with any of them. See command.OtherKeys.

// findUse sets use.stored. If that is the receipt of another secret, the request goes on as if it had come with that secret. Such a receipt
// counts only for the same request, because earlier releases accept one key for different requests with different secrets.
func (w *writer) findUse(use *keyUse) (err error) {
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
		case same, use.isFence && !found:
			use.Key = other
			use.stored = r
			found = same
		}
	}
	return nil
}

// withScopesOf returns a copy of r that also covers those of the collections which other covers. One request has two receipts if a
// collection was restored from a cluster that got the request with another secret.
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

// isFence reports whether a write is the fence of the Go client, which has the key of a lost request and changes nothing. If the key is
// refused, that request was applied, and otherwise it never will be. Both must hold whichever secret the request had.
func (t *txn) isFence(records command.Records) bool {
	if records.Len() != 1 || !records.Next() || records.Kind() != command.RecordSignal {
		return false
	}

	const name = "fence"
	s := records.Signal()
	return s.Item == name && s.Type == name && t.m.collections[s.Collection] == nil
}

// useUpKeys gives a fence its receipt under those of keys that have none.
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
