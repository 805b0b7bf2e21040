package transfer

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// tombstones indexes the user deletions in an input.
type tombstones struct {
	latest map[tombstoneKey]api.AppliedDeletion
	salts  []string // includes the empty string if a deletion predates the source's salt
}

type tombstoneKey struct {
	collection string // empty for a deletion from all collections
	userHash   string
}

func newTombstones() *tombstones { return &tombstones{latest: map[tombstoneKey]api.AppliedDeletion{}} }

// readTombstones returns all user deletions in the input, and the source's deletions from the leftovers among
// collections.
func readTombstones(ctx context.Context, in Input, collections ...string) (*tombstones, error) {
	t := newTombstones()
	if err := in.scan(ctx, api.KindApplied, t.visit); err != nil {
		return nil, err
	}

	for _, name := range collections {
		if _, inInput := in.sharded[name]; inInput {
			continue
		}

		err := in.scanFacts(ctx, name, t.visit)
		hasLostAccess := client.HasCode(err, api.CodeNotAllowed)
		if err != nil && !hasLostAccess {
			return nil, err
		}
	}
	return t, nil
}

// visit adds the user deletions in line.
func (t *tombstones) visit(line api.Change) {
	for _, fact := range line.Applied {
		if fact.DeletedUser != nil {
			t.add(line.Collection, *fact.DeletedUser)
		}
	}
}

func (t *tombstones) add(collection string, d api.AppliedDeletion) {
	key := tombstoneKey{collection, d.UserHash}
	if d.Everywhere {
		key.collection = ""
	}
	if d.At.After(t.latest[key].At) {
		t.latest[key] = d
	}
	if !slices.Contains(t.salts, d.Salt) {
		t.salts = append(t.salts, d.Salt)
	}
}

// byHash returns a user's latest deletion from collection. Its At is zero if there is none.
func (t *tombstones) byHash(collection, hash string) api.AppliedDeletion {
	return laterDeletion(t.latest[tombstoneKey{collection, hash}], t.latest[tombstoneKey{"", hash}])
}

// byID is like byHash, but takes the user's id.
func (t *tombstones) byID(collection, id string) (latest api.AppliedDeletion, _ error) {
	for _, salt := range t.salts {
		hash, err := userHash(cmp.Or(salt, zeroSalt), id)
		if err != nil {
			return api.AppliedDeletion{}, err
		}
		latest = laterDeletion(latest, t.byHash(collection, hash))
	}
	return latest, nil
}

// haveOtherSalt reports whether a deletion from collection identifies its user with a salt other than the given one.
func (t *tombstones) haveOtherSalt(collection, salt string) bool {
	for key, d := range t.latest {
		applies := key.collection == "" || key.collection == collection
		if applies && d.Salt != "" && d.Salt != salt {
			return true
		}
	}
	return false
}

// zeroSalt is what a cluster hashes tombstones with until it has a salt.
var zeroSalt = hex.EncodeToString(make([]byte, len(entity.Salt{})))

func laterDeletion(a, b api.AppliedDeletion) api.AppliedDeletion {
	if b.At.After(a.At) {
		return b
	}
	return a
}
