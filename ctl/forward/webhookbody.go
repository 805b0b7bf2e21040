package forward

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// cloudEvent is an event of CloudEvents 1.0 in JSON.
type cloudEvent struct {
	SpecVersion string     `json:"specversion"`
	ID          string     `json:"id"`
	Source      string     `json:"source"`
	Type        string     `json:"type"`
	Subject     string     `json:"subject,omitempty"`
	Time        *time.Time `json:"time,omitempty"`
	Data        api.Change `json:"data"`
}

// message is the body of one request, with the number of its changes.
type message struct {
	body    []byte
	changes int
}

// id returns the header webhook-id. It depends on the body alone, since no position tells what a request has: batches end
// elsewhere after a restart, and a feed's settings can change.
func (m message) id() string { return "msg_" + digest(m.body) }

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

// pack returns a message with as many of the first changes as fit into maxBytes, and at least one.
func pack(feed string, changes []api.Change, maxBytes int) (message, error) {
	m := message{body: []byte{'['}}
	var event bytes.Buffer
	for _, c := range changes {
		id := c.ID
		// Receivers drop repeats by this id. A row of a snapshot may have no position, and its schemas may share that of another row.
		if id == "" || c.Kind == api.KindSchema && c.AsOf != 0 {
			row, err := json.Marshal(c)
			if err != nil {
				return message{}, err
			}
			id = "row-" + digest(row)
		}
		event.Reset()
		if err := verbatim.Encode(&event, cloudEvent{"1.0", id, "/feeds/" + url.PathEscape(feed), "tidal." + c.Kind, c.Item, c.At, c}); err != nil {
			return message{}, err
		}
		if m.changes > 0 && len(m.body)+event.Len() > maxBytes {
			break
		}
		m.body = append(m.body, event.Bytes()...)
		m.body[len(m.body)-1] = ',' // in the place of the encoder's newline
		m.changes++
	}
	m.body[len(m.body)-1] = ']'
	return m, nil
}
