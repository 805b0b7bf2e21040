package replay

import (
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// purges deletes users by hash, and from collections that need not exist.
func (s *script) purges() {
	salt := s.salt()
	user := salt.User("purged")
	for _, name := range []string{"plain", "parts"} {
		deleted := s.now - 2000
		s.write("a history in "+name,
			command.Interaction{Collection: name, Item: "i1", Salt: salt, User: user, Observed: deleted - 1000},
			command.Interaction{Collection: name, Item: "i2", Salt: salt, User: user, Observed: deleted + 1000})

		s.write("its older half is purged in "+name,
			command.PurgeHistory{Collection: name, Salt: salt, User: user, Stamp: ident.MakeStamp(deleted)},
			command.PurgeHistory{Collection: name, Salt: entity.Salt{1}, User: user, Stamp: s.stamp()})
		s.write("its user is buried in "+name, command.BuryUser{Collection: name, User: "purged"})
	}

	s.keyed("deletions from a missing collection",
		command.BuryUser{Collection: "missing", User: "purged"},
		command.BuryUser{Collection: "missing"},
		command.PurgeHistory{Collection: "missing", Salt: salt, User: user, Stamp: s.stamp()})
}

// datedDeletions deletes what a user did up to some time, and keeps the rest.
func (s *script) datedDeletions() {
	salt := s.salt()
	user := salt.User("returned")
	for _, name := range []string{"plain", "parts"} {
		deleted := s.now - 2000
		s.write("activity on both sides of a deletion in "+name,
			command.Interaction{Collection: name, Item: "i1", Salt: salt, User: user, Observed: deleted - 1000},
			command.Interaction{Collection: name, Item: "i2", Salt: salt, User: user, Observed: deleted + 1000},
			command.HardNeg{Collection: name, Item: "i1", User: "returned", Hide: true, At: deleted - 1000, KeepsTime: true},
			command.HardNeg{Collection: name, Item: "i2", User: "returned", Hide: true, At: deleted + 1000, KeepsTime: true})

		s.write("a dated deletion in "+name, command.DeleteUser{Collection: name, User: "returned", At: deleted, KeepsLater: true})
	}

	s.keyed("dated deletions from a missing collection",
		command.DeleteUser{Collection: "missing", User: "returned", At: s.now, KeepsLater: true},
		command.PurgeHistory{Collection: "missing", Salt: salt, User: salt.User("hashed"), Stamp: s.stamp()})
}
