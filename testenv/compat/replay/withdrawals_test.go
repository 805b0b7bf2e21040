package replay

import "github.com/tidaldb/tidal/daemon/command"

// withdrawals takes away an item that a user has viewed, brings it back, and deletes it while it is withdrawn again.
func (s *script) withdrawals() {
	milk := command.Item{ID: "milk", Attrs: []byte(`{"title":"Whole milk"}`)}
	withdrawal := command.Delete{ID: milk.ID, KeepsActivity: true}

	s.write("an item to withdraw", milk, command.Signal{Item: milk.ID, Type: "view", User: "ann", Milli: 1000})
	s.write("a withdrawal", withdrawal)
	s.write("a withdrawal without an item", withdrawal)
	s.write("a withdrawn item returns", milk)
	s.write("a withdrawn item is deleted", withdrawal, command.Delete{ID: milk.ID})
}
