package snapshot

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/state"
)

// StateFormat is the version of the content of the tables of a group's state. Only a feature activation raises it.
const StateFormat = 1

// Limits of a manifest. They are far above what a group can have, and low enough to be harmless.
const (
	maxManifestBytes = 16 << 20
	maxFiles         = 100_000
	maxFileBytes     = 1 << 40
	maxTotalBytes    = 1 << 44
	maxNameBytes     = 128
	maxRosterBytes   = 4 << 20
	maxPositionBytes = 1 << 20
	sumBytes         = 32
	manifestFixed    = 16 + 4 + 8 + 4 + 4
	minFileRecord    = 1 + 1 + 8 + sumBytes
)

// Manifest describes the content of an artifact.
type Manifest struct {
	Cluster ident.ClusterID
	Group   ident.GroupID
	Source  ident.MemberID // the member that staged it

	// PebbleFormat and StateFormat are the versions of the files and of their content. A consumer refuses newer
	// ones before it fetches.
	PebbleFormat, StateFormat uint32

	// Position is the last entry in the state, raft's complete configuration after it, and the digest.
	Position state.Position
	// Roster is the record of the roster in force; nil if the group has none.
	Roster []byte

	Files []File // by name, ascending

	// Features are the features beyond the first release that the log has used up to Position. A consumer that
	// lacks one refuses the artifact before it fetches.
	Features ident.Capabilities
}

// File is one file of an artifact.
type File struct {
	Name  string
	Bytes int64
	Sum   [sumBytes]byte // BLAKE3
}

// ID identifies an artifact by its manifest: the first half of the manifest's BLAKE3. Equal ids mean equal files.
type ID [16]byte

// String returns lower-case hex.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// idOf returns the id of the artifact with this encoded manifest.
func idOf(encoded []byte) ID {
	sum := blake3.Sum256(encoded)
	return ID(sum[:16])
}

// Bytes returns the size of all files.
func (m *Manifest) Bytes() (n int64) {
	for _, f := range m.Files {
		n += f.Bytes
	}
	return n
}

// manifestFormat returns the envelope of a manifest, which has a version for later changes.
func manifestFormat() durable.Format { return durable.Format{Magic: "tidalART", Version: 1} }

// Encode returns the manifest: the envelope of durable.Format around
//
//	0         16      20       28              32             36
//	+---------+-------+--------+---------------+--------------+
//	| cluster | group | source | pebble format | state format |
//	| 16      | u32   | u64    | u32           | u32          |
//	+---------+-------+--------+---------------+--------------+
//	| position: bytes u32, then state.EncodePosition          |
//	| roster: bytes u32, then the record; 0 bytes: none       |
//	| files: count u32, then count of                         |
//	|   name: bytes u8, then the bytes | size u64 | BLAKE3 32 |
//	+---------------------------------------------------------+
//	| features u64; absent where there is none                |
//	+---------------------------------------------------------+
//
// Little-endian; files ascend by name. Fields added after the features must belong to a feature.
func (m *Manifest) Encode() []byte {
	position := state.EncodePosition(m.Position)
	b := make([]byte, 0, manifestFixed+len(position)+len(m.Roster)+12+64*len(m.Files))
	b = append(b, m.Cluster[:]...)
	b = binary.LittleEndian.AppendUint32(b, uint32(m.Group))
	b = binary.LittleEndian.AppendUint64(b, uint64(m.Source))
	b = binary.LittleEndian.AppendUint32(b, m.PebbleFormat)
	b = binary.LittleEndian.AppendUint32(b, m.StateFormat)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(position)))
	b = append(b, position...)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(m.Roster)))
	b = append(b, m.Roster...)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(m.Files)))
	for _, f := range m.Files {
		b = append(b, byte(len(f.Name)))
		b = append(b, f.Name...)
		b = binary.LittleEndian.AppendUint64(b, uint64(f.Bytes))
		b = append(b, f.Sum[:]...)
	}
	if m.Features != 0 {
		b = binary.LittleEndian.AppendUint64(b, uint64(m.Features))
	}
	return manifestFormat().Encode(b)
}

// DecodeManifest decodes what Encode wrote, and refuses every manifest that could do harm, because it comes from
// the network. Errors: *ManifestError, *FormatError, *durable.VersionError.
func DecodeManifest(encoded []byte) (*Manifest, error) {
	if len(encoded) > maxManifestBytes {
		return nil, &ManifestError{fmt.Sprintf("it has %d bytes, at most %d are taken", len(encoded), maxManifestBytes)}
	}
	b, err := manifestFormat().Decode("the manifest", encoded)
	if _, newer := err.(*durable.VersionError); newer {
		return nil, err
	}
	if err != nil {
		return nil, &ManifestError{err.Error()}
	}
	d := fields.MakeReader(b)
	m := &Manifest{
		Cluster:      d.Array16(),
		Group:        ident.GroupID(d.U32()),
		Source:       ident.MemberID(d.U64()),
		PebbleFormat: d.U32(),
		StateFormat:  d.U32(),
	}
	position := d.Take(d.AtMost(maxPositionBytes, "bytes of a position", d.Count32(1)))
	m.Roster = append(m.Roster, d.Take(d.AtMost(maxRosterBytes, "bytes of a roster", d.Count32(1)))...)
	m.Files = make([]File, d.AtMost(maxFiles, "files", d.Count32(minFileRecord)))
	for i := range m.Files {
		m.Files[i] = File{Name: string(d.Take(int(d.U8()))), Bytes: int64(d.U64()), Sum: d.Array32()}
	}
	if d.Len() > 0 {
		if m.Features = ident.Capabilities(d.U64()); m.Features == 0 {
			d.Failf("it says that it has no features")
		}
	}
	if err := m.supports(); d.Err() == nil && err != nil {
		return nil, err // before fields that this binary may be unable to read
	}
	if err := d.End(); err != nil {
		return nil, &ManifestError{err.Error()}
	}
	if m.Position, err = state.DecodePosition(position); err != nil {
		return nil, &ManifestError{err.Error()}
	}
	if detail := m.flaw(); detail != "" {
		return nil, &ManifestError{detail}
	}
	return m, nil
}

// flaw returns what is wrong with a decoded manifest; empty: nothing.
func (m *Manifest) flaw() string {
	switch {
	case m.Source == 0 || m.Cluster.IsZero():
		return fmt.Sprintf("it is of member %s in cluster %s", m.Source, m.Cluster)
	case m.Position.Applied.Index == 0 || m.Position.Applied.Term == 0:
		return fmt.Sprintf("its position is %s", m.Position.Applied)
	case len(m.Position.Conf.GetVoters()) == 0:
		return "its configuration has no voter"
	case len(m.Files) == 0:
		return "it has no file"
	}
	if len(m.Roster) > 0 {
		if _, err := membership.DecodeRoster(m.Roster); err != nil {
			return err.Error()
		}
	}
	var total int64
	folded := make(map[string]bool, len(m.Files))
	for i, f := range m.Files {
		if len(f.Name) > maxNameBytes || !stateFile.MatchString(f.Name) {
			return fmt.Sprintf("file %q is not a file of a state", f.Name)
		}
		if i > 0 && f.Name <= m.Files[i-1].Name {
			return fmt.Sprintf("file %q follows %q", f.Name, m.Files[i-1].Name)
		}
		// On a case-insensitive file system one file would replace the other.
		if twin := strings.ToLower(f.Name); folded[twin] {
			return fmt.Sprintf("file %q differs from another one in case only", f.Name)
		} else {
			folded[twin] = true
		}
		if f.Bytes < 0 || f.Bytes > maxFileBytes {
			return fmt.Sprintf("file %q has %d bytes, at most %d are taken", f.Name, uint64(f.Bytes), int64(maxFileBytes))
		}
		if total += f.Bytes; total > maxTotalBytes {
			return fmt.Sprintf("its files have more than %d bytes", int64(maxTotalBytes))
		}
	}
	return ""
}

// stateFile matches the names that Pebble gives to the files of a checkpoint. No other file is staged or
// accepted: no path, no link, and no file that belongs to a member.
var stateFile = regexp.MustCompile(`^(\d+\.(sst|blob)|(MANIFEST|OPTIONS)-\d+|marker\.format-version\.\d+\.\d+|marker\.manifest\.\d+\.MANIFEST-\d+)$`)

// supports returns an error if this binary cannot use m.
func (m *Manifest) supports() error {
	e := &FormatError{Pebble: m.PebbleFormat, State: m.StateFormat, Missing: m.Features &^ ident.Supported}
	if e.Pebble > state.Format || e.State > StateFormat || e.Missing != 0 {
		return e
	}
	return nil
}
