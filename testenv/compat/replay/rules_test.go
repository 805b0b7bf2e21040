package replay

import (
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// merchandisingRules sets, changes and removes the rules of a replicated and a sharded collection.
func (s *script) merchandisingRules() {
	const (
		pinning entity.Rules = `{"sale":{"query":"sofa","until":"2030-02-01T00:00:00Z","pin":[{"id":"i1","position":1}],"hide":["i0"]}}`
		lifting entity.Rules = `{"soft":{"filter":"note:soft","boost":["year:1999^2"]}}`
	)
	with := func(rules entity.Rules) entity.Schema { return filmsWith(func(x *entity.Schema) { x.Rules = rules }) }

	for _, c := range []command.Collection{{Name: "restored"}, {Name: "restored parts", Sharded: true}} {
		c.Schema = with(pinning)
		s.write(c.Name+" gets rules", c)

		s.write(c.Name+" changes its rules", command.Amend{Collection: command.Collection{Name: c.Name, Schema: with(lifting)}})
	}
	s.write("the last rule is removed", command.Collection{Name: "restored", Schema: with("")})
}
