package importer

import (
	"crypto/sha256"
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// A source's name is derived from its first event, which a flag or a correction can change. An import
// therefore also stores aliases derived from individual rows, and looks for the aliases of earlier imports.
// Like the encoding of a line, these names must never change.

const (
	// aliasedRows is the number of rows whose aliases are stored. With two, a file is still recognized after
	// either has been edited.
	aliasedRows = 2
	// lastProbe is the last row that can have an alias.
	lastProbe = 1 << 16
)

// isProbe reports whether row n can have an alias. Rows are numbered from 1, including rejected ones. Each
// probe costs requests, so they thin out exponentially: 1 to 8, 12, 16, 24, 32, 48 and so on. The later ones
// cover files whose first rows were all rejected.
func isProbe(n uint64) bool {
	return n <= 8 || n <= lastProbe && n>>bits.TrailingZeros64(n) <= 3
}

// addAliases adds row n's aliases. The cell alias is independent of flags, and the event alias is independent
// of the file format.
func (s *Survey) addAliases(n uint64, cells []string, e event, timed bool) {
	place := n // Without a timestamp, an identical row at another position is probably a different event.
	if timed {
		place = 0
	}
	names := []string{
		cellAlias(n, cells),
		alias("event %d %q %q %q %v %v %d", place, e.item, e.user, strings.ToLower(string(e.signal)), e.rating, e.weight, e.at.UnixMilli()),
	}
	s.Probes = append(s.Probes, names...)
	if len(s.Aliases) < aliasedRows*len(names) {
		s.Aliases = append(s.Aliases, names...)
	}
}

// probeMisreadings adds the aliases that row n has if its file was read as Windows-1252, as releases up to
// 0.8.0 did by default. Without them, correcting the encoding could make an imported file look new, and its
// events would count twice.
func (s *Survey) probeMisreadings(n uint64, misreadings [][]string) {
	for _, cells := range misreadings {
		if name := cellAlias(n, cells); !slices.Contains(s.Probes, name) {
			s.Probes = append(s.Probes, name)
		}
	}
}

func cellAlias(n uint64, cells []string) string {
	lower := make([]string, len(cells))
	for i, cell := range cells {
		lower[i] = strings.ToLower(cell)
	}
	slices.Sort(lower)
	return alias("cells %d %q", n, lower)
}

func alias(format string, args ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, format, args...))
	return fmt.Sprintf("import-row-%x", sum[:16])
}
