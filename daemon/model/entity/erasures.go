package entity

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// Erasure is one deletion from a user's tombstone, in a form that does not depend on the state that it came from.
type Erasure struct {
	Salt Salt // the salt that User was hashed with; zero if the cluster had none yet
	User User
	Deletion
}

// Erasures is a set of user deletions. It is sorted, and none of its elements implies another, so equal sets have the
// same encoding. Use MergeErasures to build one.
type Erasures []Erasure

// MergeErasures returns the union of sets, which need not be sorted.
func MergeErasures(sets ...[]Erasure) Erasures {
	all := slices.Concat(sets...)

	// Within one user, a deletion sorts before those that it implies.
	slices.SortFunc(all, func(a, b Erasure) int {
		return cmp.Or(compareUsers(a, b), strings.Compare(a.Collection, b.Collection), cmp.Compare(b.Stamp, a.Stamp), comparePrivacy(a, b))
	})

	var merged Erasures
	for _, e := range all {
		if !merged.implies(e) {
			merged = append(merged, e)
		}
	}
	return merged
}

func compareUsers(a, b Erasure) int {
	return cmp.Or(bytes.Compare(a.Salt[:], b.Salt[:]), bytes.Compare(a.User[:], b.User[:]))
}

// comparePrivacy sorts a private deletion after a public one.
func comparePrivacy(a, b Erasure) int {
	switch {
	case a.Private == b.Private:
		return 0
	case a.Private:
		return 1
	}
	return -1
}

// Of returns the tombstone that the set has for a hash. It has no deletions if the user is not in the set.
func (s Erasures) Of(salt Salt, user User) DeletedUser {
	key := Erasure{Salt: salt, User: user}
	tombstone := DeletedUser{Salted: salt != Salt{}}
	i, _ := slices.BinarySearchFunc(s, key, compareUsers)
	for ; i < len(s) && compareUsers(s[i], key) == 0; i++ {
		tombstone.Deletions = append(tombstone.Deletions, s[i].Deletion)
	}
	return tombstone
}

func (s Erasures) implies(e Erasure) bool {
	return slices.ContainsFunc(s.Of(e.Salt, e.User).Deletions, func(d Deletion) bool { return d.implies(e.Deletion) })
}

// Without returns the deletions that known does not imply.
func (s Erasures) Without(known Erasures) Erasures {
	return slices.DeleteFunc(slices.Clone(s), known.implies)
}

// Since returns the deletions that were made at or after stamp.
func (s Erasures) Since(stamp ident.Stamp) Erasures {
	return slices.DeleteFunc(slices.Clone(s), func(e Erasure) bool { return e.Stamp < stamp })
}

// For returns the deletions that can apply to a cluster with the given salt. A different salt belongs to an unrelated
// cluster, where the same id may be another person. A cluster without a salt may be the ancestor of any other.
func (s Erasures) For(salt Salt) Erasures {
	if salt == (Salt{}) {
		return s
	}
	return slices.DeleteFunc(slices.Clone(s), func(e Erasure) bool { return e.Salt != salt && e.Salt != Salt{} })
}

// Salts returns the distinct salts in the set, which may include the zero Salt.
func (s Erasures) Salts() (salts []Salt) {
	for _, e := range s {
		if len(salts) == 0 || salts[len(salts)-1] != e.Salt {
			salts = append(salts, e.Salt)
		}
	}
	return salts
}

// Users returns the number of distinct users.
func (s Erasures) Users() int {
	return len(slices.CompactFunc(slices.Clone(s), func(a, b Erasure) bool { return compareUsers(a, b) == 0 }))
}

// Latest returns the stamp of the most recent deletion, or 0 if the set is empty.
func (s Erasures) Latest() (latest ident.Stamp) {
	for _, e := range s {
		latest = max(latest, e.Stamp)
	}
	return latest
}

// The encoding of Erasures, in backup stores and in the log.
//
//	| 1 u8 | erasure … |
//	erasure | salt 16 | user 16 | collection text | stamp u64 | private u8 |
const erasuresVersion = 1

// Encode returns the stored representation of s.
func (s Erasures) Encode() []byte {
	b := []byte{erasuresVersion}
	for _, e := range s {
		b = append(b, e.Salt[:]...)
		b = append(b, e.User[:]...)
		b = appendText(b, e.Collection)
		b = binary.LittleEndian.AppendUint64(b, uint64(e.Stamp))
		b = fields.AppendBool(b, e.Private)
	}
	return b
}

// DecodeErasures decodes the output of Encode. The result does not alias b. Errors are of type *FormatError.
func DecodeErasures(b []byte) (Erasures, error) {
	d := fields.MakeReader(b)
	d.Version(erasuresVersion, erasuresVersion)

	var all []Erasure
	for d.Len() > 0 && d.Err() == nil {
		e := Erasure{Salt: d.Array16(), User: d.Array16()}
		e.Deletion = Deletion{Collection: d.Text(), Stamp: ident.Stamp(d.U64()), Private: d.Bool()}
		all = append(all, e)
	}
	if err := finish(&d, "erasures"); err != nil {
		return nil, err
	}
	return MergeErasures(all), nil
}
