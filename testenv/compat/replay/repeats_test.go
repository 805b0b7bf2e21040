package replay

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

const dayMillis = 24 * 60 * 60 * 1000

// interests returns one user's signals for two items in both kinds of collection, the given numbers of days ago.
func (s *script) interests(daysAgo ...int64) (signals []command.Record) {
	for _, name := range []string{"plain", "parts"} {
		for _, days := range daysAgo {
			for _, item := range []string{"i1", "i2"} {
				signal := command.Signal{Collection: name, Item: item, Type: "view", User: "regular", Milli: 1000, At: s.now - days*dayMillis}
				signals = append(signals, signal)
			}
		}
	}
	return signals
}

// repeats sends enough interests for some of them to be merged into the user's record, and purges the older ones.
func (s *script) repeats() {
	for round := range 8 {
		s.write(fmt.Sprint("repeated interests ", round), s.interests(5, 6, 5, 0, 3, 0, 1, 1)...)
	}

	salt := s.salt()
	for _, name := range []string{"plain", "parts"} {
		deleted := ident.MakeStamp(s.now - 2*dayMillis)
		s.write("the older repeats are purged in "+name, command.PurgeHistory{Collection: name, Salt: salt, User: salt.User("regular"), Stamp: deleted})
	}
}
