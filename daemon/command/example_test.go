package command_test

import (
	"fmt"
	"log"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

// The records of one request are a write. The leader puts the writes that wait together into one log entry.
func Example() {
	var first, second command.Builder
	first.Signal(command.Signal{Item: "heat", Type: "view", Milli: 1000})
	first.Signal(command.Signal{Item: "heat", Type: "like", Milli: 1000})
	second.Signal(command.Signal{Item: "alien", Type: "view", Milli: 1000})
	payload := command.EncodeWrites(ident.MakeStamp(1_760_000_000_000), [][]byte{first.Bytes(), second.Bytes()})

	entry, err := command.Decode(payload) // validates everything, so the loops below have no errors
	if err != nil {
		log.Fatal(err)
	}
	for write := range entry.Writes.Len() {
		records, _ := entry.Writes.Next()
		for records.Next() {
			s := records.Signal()
			fmt.Println("write", write, s.Type, s.Item)
		}
	}
	// Output:
	// write 0 view heat
	// write 0 like heat
	// write 1 view alien
}
