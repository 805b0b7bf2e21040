package transfer

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api/position"
)

// stage records how much of a cursor's collection has been sent.
type stage string

const (
	stageWaiting  stage = "waiting"  // nothing was sent yet
	stageRows     stage = "rows"     // its schema was sent, and its rows up to cursor.row
	stageComplete stage = "complete" // all its rows were sent
	stageFacts    stage = "facts"    // all collections are complete, and the facts up to cursor.row were sent
	stageLog      stage = "log"      // only changes are left
)

// afterFacts is the value of cursor.row in stageLog if the facts were sent.
const afterFacts = "ff"

// addedPrefix precedes the stage in the stored form of a cursor that has added set.
const addedPrefix = "added-"

// cursor holds everything that a stream needs to resume after a line. Collections are sent in name order.
type cursor struct {
	log        string // the position in the change feed up to which the changes were sent
	stage      stage
	collection string
	row        string // the part of a snapshot position after the "@"

	// added is set while the stages are repeated for collection alone, after all others are complete. See added.go.
	added bool
}

// String returns the form that the target stores. It is less than api.MaxMarkBytes long.
func (c cursor) String() string {
	stage := string(c.stage)
	if c.added {
		stage = addedPrefix + stage
	}
	return c.log + " " + stage + " " + c.row + " " + url.PathEscape(c.collection)
}

func parseCursor(text string) (cursor, error) {
	if parts := strings.Split(text, " "); len(parts) == 4 && indexOf(parts[0]) != 0 {
		name, err := url.PathUnescape(parts[3])
		stageName, added := strings.CutPrefix(parts[1], addedPrefix)
		c := cursor{log: parts[0], stage: stage(stageName), row: parts[2], collection: name, added: added}
		if err == nil && slices.Contains([]stage{stageWaiting, stageRows, stageComplete, stageFacts, stageLog}, c.stage) {
			return c, nil
		}
	}
	return cursor{}, fmt.Errorf("the target has stored the position %q, which this tidalctl does not understand", text)
}

// begun reports whether collection already exists in the target, and so needs its changes. Other collections'
// changes will be covered by their snapshots.
func (c cursor) begun(collection string) bool {
	all := c.stage == stageFacts || c.complete(collection)
	return all || collection < c.collection || collection == c.collection && c.stage != stageWaiting
}

// complete reports whether all rows and facts of collection have been sent.
func (c cursor) complete(collection string) bool {
	return c.stage == stageLog || c.added && collection != c.collection
}

// filling reports whether the rows of a collection are being sent.
func (c cursor) filling(collection string) bool {
	return c.stage == stageRows && collection == c.collection
}

// indexOf returns the log index in the change feed position id, or 0 if it has none.
func indexOf(id string) uint64 {
	p, _ := position.Parse(id) // Bad text gives the zero position.
	return p.Index
}

// afterEntry returns the position after the log entry at index, in the same history as the position id.
func afterEntry(id string, index uint64) string {
	p, _ := position.Parse(id) // An invalid id yields a position without a history, which members reject.
	return position.Position{History: p.History, Index: index, Record: position.Whole}.String()
}
