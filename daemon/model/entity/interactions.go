package entity

import (
	"encoding/binary"
	"slices"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Interactions are the last items that a user has sent a signal for, each once, newest first. They are stored in
// generations, each as long as the retention of the collection. The current generation and the one
// before it are kept; older ones are deleted as a whole.
const (
	// MaxInteractions is the number of items of a user in one generation. A feed learns from the newest ones only, but leaves
	// out all: otherwise people who watch much would get the same films again.
	MaxInteractions = 2048
	// FormerInteractions is that number until the log uses the capability interactions.
	FormerInteractions = 512

	GenerationHalfLives = 8
)

// User is the salted hash of a user's id.
type User [16]byte

// Salt is what a cluster adds to the ids of users before it hashes them. It makes the order of the hashes random, also
// if a client chooses the ids.
type Salt [16]byte

// MakeSalt derives a salt from random data that all members have.
func MakeSalt(random []byte) Salt {
	sum := blake3.Sum256(append([]byte("tidal salt 1"), random...))
	return Salt(sum[:16])
}

// DecodeSalt reads the record of a salt: its 16 bytes. Other bytes give a *FormatError.
func DecodeSalt(b []byte) (Salt, error) {
	d := fields.MakeReader(b)
	s := Salt(d.Array16())
	return s, finish(&d, "salt")
}

// User returns the hash of a user's id.
func (s Salt) User(id string) User {
	var room [64]byte
	sum := blake3.Sum256(append(append(room[:0], s[:]...), id...))
	return User(sum[:16])
}

// The record of a user's interactions in one generation, until the log uses the capability finding; see interactionsTimed.
//
//	| 1 u8 | number u32 … |
//
// Little-endian; the newest item comes first.
const (
	interactionsVersion = 1

	numberBytes = 4
)

// Interact returns the record b after an interaction with the item that has this number, which becomes the newest one. b
// is not changed; nil: the user has no interactions yet. changed is false if the item is the newest one already. The
// record keeps at most most items.
func Interact(b []byte, number uint32, most int) (next []byte, changed bool) {
	var item [numberBytes]byte
	binary.LittleEndian.PutUint32(item[:], number)
	var items []byte
	if len(b) > 0 {
		items = b[1:]
	}
	end := min(len(items), (most-1)*numberBytes)
	rest := items[len(items):]
	for at := 0; at < len(items); at += numberBytes {
		if [numberBytes]byte(items[at:]) == item {
			if at == 0 {
				return b, false
			}
			end, rest = at, items[at+numberBytes:]
			break
		}
	}
	return slices.Concat([]byte{interactionsVersion}, item[:], items[:end], rest), true
}

// Generations says which generations of a collection's interactions are stored. The digests of the pairs in each of them
// are stored, too, so that a generation can be deleted without reading it.
type Generations struct {
	Current      uint32
	Now, Earlier [4]uint64 // sums of the pairs of the current generation and of the one before it
}

// Advance moves on to a later generation.
func (g *Generations) Advance(current uint32) (dropped [][4]uint64) {
	next := Generations{Current: current}
	if dropped = append(dropped, g.Earlier); current == g.Current+1 {
		next.Earlier = g.Now
	} else {
		dropped = append(dropped, g.Now)
	}
	*g = next
	return dropped
}

// Stored returns the generations that are stored, the current one first.
func (g *Generations) Stored() []uint32 {
	if g.Current == 0 {
		return []uint32{0}
	}
	return []uint32{g.Current, g.Current - 1}
}

// The record of Generations.
//
//	| 1 u8 | current u32 | now 4 × u64 | earlier 4 × u64 |
const generationsVersion = 1

// Append appends the record of g to b.
func (g *Generations) Append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(append(b, generationsVersion), g.Current)
	for _, lane := range slices.Concat(g.Now[:], g.Earlier[:]) {
		b = binary.LittleEndian.AppendUint64(b, lane)
	}
	return b
}

// DecodeGenerations reads what Append wrote. Other bytes give a *FormatError.
func DecodeGenerations(b []byte) (Generations, error) {
	d := fields.MakeReader(b)
	d.Version(generationsVersion, generationsVersion)
	g := Generations{Current: d.U32()}
	for _, sum := range []*[4]uint64{&g.Now, &g.Earlier} {
		for i := range sum {
			sum[i] = d.U64()
		}
	}
	return g, finish(&d, "generations")
}

// SaltKey returns the one key of the Salt.
func SaltKey() []byte { return []byte{tableGenerations} }

// GenerationsKey returns the key of the Generations of a collection.
func GenerationsKey(c CollectionID) []byte {
	return appendPrefix(nil, tableGenerations, c)
}

// GenerationsBounds returns the half-open range of the keys of all Generations.
func GenerationsBounds() (lower, upper []byte) {
	return GenerationsKey(0), []byte{tableGenerations + 1}
}

// AppendInteractionsKey appends the key of a user's interactions in a generation.
func AppendInteractionsKey(b []byte, c CollectionID, generation uint32, u User) []byte {
	b = appendPrefix(b, tableInteractions, c)
	return append(binary.BigEndian.AppendUint32(b, generation), u[:]...)
}

// InteractionsUser returns the user in a key of AppendInteractionsKey.
func InteractionsUser(key []byte) (u User) {
	copy(u[:], key[1+4+4:])
	return u
}

// InteractionsBounds returns the half-open range of the keys of all interactions of the generations in [from, to).
func InteractionsBounds(c CollectionID, from, to uint32) (lower, upper []byte) {
	return AppendInteractionsKey(nil, c, from, User{}), AppendInteractionsKey(nil, c, to, User{})
}

// InteractionsKeyBytes is the length of a key of AppendInteractionsKey.
const InteractionsKeyBytes = 1 + 4 + 4 + len(User{})

// ParseInteractionsKey returns the collection and the generation in a key of AppendInteractionsKey; false for any other key.
func ParseInteractionsKey(key []byte) (c CollectionID, generation uint32, ok bool) {
	if len(key) != InteractionsKeyBytes || key[0] != tableInteractions {
		return 0, 0, false
	}
	return CollectionOf(key), binary.BigEndian.Uint32(key[1+4:]), true
}
