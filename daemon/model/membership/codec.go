package membership

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
)

// Both records begin with a version; integers are little-endian; a text is its length and its bytes.
//
//	roster    | 1 u8 | version u64 | next id u64 | count u32 | member … | count u32 | tombstone … |
//	          | 2 u8 | as version 1, then | history epoch u64 | history nonce u64 |
//	          | 3 u8 | as version 2, then | count u32 | drain … |
//	genesis   | 1 u8 | topology digest 32 | count u32 | member … |
//
//	member    | id u64 | incarnation 16 | role u8 | boot epoch u64 | capabilities u64 | name | grpc | http |
//	tombstone | id u64 | incarnation 16 | flags u8 | removed at i64 (Unix ms) | name |
//	drain     | member id u64 | boot epoch u64 | since i64 (Unix ms) | until i64 | holder | by | key | reason |
//	text      | length u32 | bytes |
//
// The highest bit of a role is set for a non-voter that holds shards.
// Flags: 1 notified, 2 acked, 4 expired. A record has one encoding: what decodes encodes to the same bytes. A roster is of
// version 3 while it has drains, and otherwise of version 2 if its cluster was recovered.
const (
	rosterVersion  = 1
	rosterHistory  = 2
	rosterDrains   = 3
	genesisVersion = 1

	minMemberBytes    = 8 + 16 + 1 + 8 + 8 + 3*4
	minTombstoneBytes = 8 + 16 + 1 + 8 + 4
	minDrainBytes     = 4*8 + 4*4

	flagNotified = 1
	flagAcked    = 2
	flagExpired  = 4

	roleHoldsShards = 0x80
)

// FormatError refuses bytes that are no record of ours: cut short, of an unknown version, or against
// a rule of the record.
type FormatError struct {
	Record string // "roster" or "genesis"
	Detail string
}

func (e *FormatError) Error() string { return e.Record + " record: " + e.Detail }

// Encode returns the record of r, which must be sorted and valid.
func (r Roster) Encode() []byte {
	b := []byte{rosterVersion}
	if r.History != (ident.History{}) {
		b[0] = rosterHistory
	}
	if len(r.Drains) > 0 {
		b[0] = rosterDrains
	}
	b = binary.LittleEndian.AppendUint64(b, r.Version)
	b = binary.LittleEndian.AppendUint64(b, r.NextID)
	b = appendMembers(b, r.Members)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(r.Tombstones)))
	for _, t := range r.Tombstones {
		b = appendTombstone(b, t)
	}
	if b[0] >= rosterHistory {
		b = binary.LittleEndian.AppendUint64(b, r.History.Epoch)
		b = binary.LittleEndian.AppendUint64(b, r.History.Nonce)
	}
	if b[0] == rosterDrains {
		b = appendDrains(b, r.Drains)
	}
	return b
}

// DecodeRoster reads what Encode wrote. The roster shares no memory with b. Any other bytes give a
// *FormatError.
func DecodeRoster(b []byte) (Roster, error) {
	d := fields.MakeReader(b)
	version := d.Version(rosterVersion, rosterDrains)
	r := Roster{Version: d.U64(), NextID: d.U64(), Members: readMembers(&d)}
	if n := d.Count32(minTombstoneBytes); n > 0 {
		r.Tombstones = make([]Tombstone, n)
	}
	for i := range r.Tombstones {
		r.Tombstones[i] = readTombstone(&d)
	}
	if version >= rosterHistory {
		r.History = ident.History{Epoch: d.U64(), Nonce: d.U64()}
		isNeverRecovered := version == rosterDrains && r.History == ident.History{}
		if r.History.Epoch == 0 && !isNeverRecovered {
			d.Failf("history of epoch 0")
		}
	}
	if version == rosterDrains {
		r.Drains = readDrains(&d)
	}
	if err := finish(&d, "roster", r.validate); err != nil {
		return Roster{}, err
	}
	return r, nil
}

// Encode returns the record of g, which must be valid.
func (g Genesis) Encode() []byte {
	b := []byte{genesisVersion}
	b = append(b, g.Topology[:]...)
	return appendMembers(b, g.Members)
}

// DecodeGenesis reads what Encode wrote. Any other bytes give a *FormatError.
func DecodeGenesis(b []byte) (Genesis, error) {
	d := fields.MakeReader(b)
	d.Version(genesisVersion, genesisVersion)
	var g Genesis
	copy(g.Topology[:], d.Take(len(g.Topology)))
	g.Members = readMembers(&d)
	if err := finish(&d, "genesis", g.validate); err != nil {
		return Genesis{}, err
	}
	return g, nil
}

func appendMembers(b []byte, members []Member) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(members)))
	for _, m := range members {
		b = binary.LittleEndian.AppendUint64(b, uint64(m.ID))
		b = append(b, m.Incarnation[:]...)
		role := byte(m.Role)
		if m.HoldShards {
			role |= roleHoldsShards
		}
		b = append(b, role)
		b = binary.LittleEndian.AppendUint64(b, m.BootEpoch)
		b = binary.LittleEndian.AppendUint64(b, uint64(m.Capabilities))
		b = appendText(b, m.Name)
		b = appendText(b, m.GRPCAddr)
		b = appendText(b, m.HTTPAddr)
	}
	return b
}

func appendTombstone(b []byte, t Tombstone) []byte {
	var flags byte
	if t.Notified {
		flags |= flagNotified
	}
	if t.Acked {
		flags |= flagAcked
	}
	if t.Expired {
		flags |= flagExpired
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(t.ID))
	b = append(b, t.Incarnation[:]...)
	b = append(b, flags)
	b = binary.LittleEndian.AppendUint64(b, uint64(t.RemovedAt))
	return appendText(b, t.Name)
}

func appendDrains(b []byte, drains []Drain) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(drains)))
	for _, d := range drains {
		for _, n := range []uint64{uint64(d.Member), d.BootEpoch, uint64(d.Since), uint64(d.Until)} {
			b = binary.LittleEndian.AppendUint64(b, n)
		}
		for _, text := range []string{d.Holder, d.By, d.Key, d.Reason} {
			b = appendText(b, text)
		}
	}
	return b
}

func readDrains(d *fields.Reader) []Drain {
	drains := make([]Drain, d.Count32(minDrainBytes))
	if len(drains) == 0 {
		d.Failf("version %d without drains", rosterDrains)
	}

	for i := range drains {
		drains[i] = Drain{
			Member:    ident.MemberID(d.U64()),
			BootEpoch: d.U64(),
			Since:     int64(d.U64()),
			Until:     int64(d.U64()),
			Holder:    readText(d),
			By:        readText(d),
			Key:       readText(d),
			Reason:    readText(d),
		}
	}
	return drains
}

func appendText(b []byte, s string) []byte {
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(s))), s...)
}

func readText(d *fields.Reader) string { return string(d.Take(d.Count32(1))) }

func readMembers(d *fields.Reader) []Member {
	n := d.Count32(minMemberBytes)
	if n == 0 {
		return nil
	}
	members := make([]Member, n)
	for i := range members {
		members[i] = Member{
			ID:           ident.MemberID(d.U64()),
			Incarnation:  d.Array16(),
			Role:         Role(d.U8()),
			BootEpoch:    d.U64(),
			Capabilities: ident.Capabilities(d.U64()),
			Name:         readText(d),
			GRPCAddr:     readText(d),
			HTTPAddr:     readText(d),
		}
		if m := &members[i]; m.Role == RoleNonVoter|roleHoldsShards {
			m.Role, m.HoldShards = RoleNonVoter, true
		}
	}
	return members
}

func readTombstone(d *fields.Reader) Tombstone {
	t := Tombstone{ID: ident.MemberID(d.U64()), Incarnation: d.Array16()}
	flags := d.U8()
	if flags&^(flagNotified|flagAcked|flagExpired) != 0 {
		d.Failf("tombstone %d has unknown flags %#x", t.ID, flags)
	}
	t.Notified, t.Acked, t.Expired = flags&flagNotified != 0, flags&flagAcked != 0, flags&flagExpired != 0
	t.RemovedAt = int64(d.U64())
	t.Name = readText(d)
	return t
}

// finish returns the result of d.End, or else that of validate, as a *FormatError.
func finish(d *fields.Reader, record string, validate func() error) error {
	err := d.End()
	if err == nil {
		err = validate()
	}
	if err != nil {
		return &FormatError{Record: record, Detail: err.Error()}
	}
	return nil
}
