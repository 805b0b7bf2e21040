package change

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/ident"
)

// History names one history of one cluster: 8 hex digits. Positions of different histories cannot be compared.
type History string

// HistoryOf returns the name of a history. After a recovery, a cluster has another one.
func HistoryOf(c ident.ClusterID, h ident.History) History {
	sum := blake3.Sum256([]byte(c.String() + " " + h.String()))
	return History(fmt.Sprintf("%x", sum[:4]))
}

// Position is a place in a change feed: after a record of a log entry, or after the whole entry; or within a snapshot,
// which stands between the entry at which it began and the next one.
type Position struct {
	History History
	Index   uint64 // of the entry
	Record  uint64 // number of the change within the entry, see command.Records.Changes; Whole: after the entry
	Row     string // key in the state of the last row of the snapshot that was sent; empty: not within a snapshot
}

// BeginSnapshot is the Row of a position before every row.
const BeginSnapshot = "\x01"

// Whole is the Record of a position after a whole entry.
const Whole = math.MaxUint64

// Compare orders positions of one history.
func (p Position) Compare(o Position) int {
	c := cmp.Or(cmp.Compare(p.Index, o.Index), cmp.Compare(p.Record, o.Record))
	switch {
	case c != 0 || p.Row == o.Row:
		return c
	case p.Row == "":
		return 1
	case o.Row == "":
		return -1
	}
	return cmp.Compare(p.Row, o.Row)
}

// Next returns the first entry that may contain changes after p.
func (p Position) Next() uint64 {
	if p.Record == Whole {
		return p.Index + 1
	}
	return p.Index
}

// String returns "history-index-record", "history-index" after a whole entry, or "history-index@row" within a snapshot.
func (p Position) String() string {
	s := string(p.History) + "-" + strconv.FormatUint(p.Index, 10)
	if p.Record != Whole {
		s += "-" + strconv.FormatUint(p.Record, 10)
	}
	if p.Row != "" {
		s += "@" + hex.EncodeToString([]byte(p.Row))
	}
	return s
}

// ParsePosition reads what String returns.
func ParsePosition(s string) (Position, error) {
	bad := fmt.Errorf("%q is not a position: expected the id of a line of a feed, like 7f3a91c2-2391-0", s)
	place, row, _ := strings.Cut(s, "@")
	parts := strings.Split(place, "-")
	if len(parts) < 2 || len(parts) > 3 {
		return Position{}, bad
	}
	history, err := strconv.ParseUint(parts[0], 16, 32)
	if err != nil {
		return Position{}, bad
	}
	p := Position{History: History(fmt.Sprintf("%08x", history)), Record: Whole}
	if p.Index, err = strconv.ParseUint(parts[1], 10, 64); err != nil || p.Index == math.MaxUint64 {
		return Position{}, bad
	}
	if len(parts) == 3 {
		if p.Record, err = strconv.ParseUint(parts[2], 10, 64); err != nil {
			return Position{}, bad
		}
	}
	if b, err := hex.DecodeString(row); err == nil && p.Record == Whole {
		p.Row = string(b)
	}
	if p.String() != s { // another way to write the same position
		return Position{}, bad
	}
	return p, nil
}
