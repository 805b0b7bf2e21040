package replay

import (
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// erasures repeats the deletion of a user who has hidden an item, as a recovery does.
func (s *script) erasures() {
	s.write("a hidden item to erase", command.HardNeg{User: "erased", Item: "lamp", Hide: true})

	deletion := entity.Deletion{Stamp: 1 << 58, Private: true}
	users := entity.Erasures{{User: entity.Salt{}.User("erased"), Deletion: deletion}}
	s.add("an erased user", command.EncodeErase(command.Erase{Users: users}))
}
