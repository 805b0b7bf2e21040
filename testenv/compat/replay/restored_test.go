package replay

import (
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// restoredCollections loads items that keep their ages, also into a sharded collection that is placed as another one.
func (s *script) restoredCollections() {
	s.write("room for restored collections", command.DeleteCollection{Name: "filler2"}, command.DeleteCollection{Name: "filler3"})
	placed := filmsWith(func(x *entity.Schema) { x.PlacedAs, x.Synonyms = "parts", "\tcouch\tsofa\n" })
	for _, c := range []command.Collection{{Name: "restored", Schema: placed}, {Name: "restored parts", Schema: placed, Sharded: true}} {
		item := func(id string, created int64) command.Item {
			return command.Item{Collection: c.Name, ID: id, Attrs: []byte(`{"title":"Blue sofa","note":"soft"}`), Created: created}
		}

		s.write(c.Name+" is declared", c)
		s.write(c.Name+" gets copied items", item("i0", -5), item("i1", -9), item("i2", 0))
		s.write(c.Name+" keeps the ages of its items", item("i0", -1), item("i1", 0), item("i2", -7))
		s.write(c.Name+" keeps its placement", command.Collection{Name: c.Name, Schema: filmsWith(func(*entity.Schema) {})}, item("i3", 0))
	}
}

// formerFields changes the searched attributes several times before their items are indexed again.
func (s *script) formerFields() {
	search := func(field string) command.Collection {
		return command.Collection{Name: "restored", Schema: filmsWith(func(x *entity.Schema) {
			x.Search = new(entity.DefaultSearch())
			x.Search.Fields = []entity.SearchField{{Name: field, Weight: 1}}
		})}
	}

	s.write("only titles are searched", search("title"))
	s.index("the titles are indexed")
	s.write("only notes are searched", search("note"))
	s.write("only years are searched", search("year"))
}
