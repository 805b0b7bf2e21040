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

// cloudEvent is a CloudEvents 1.0 event in JSON format.
type cloudEvent struct {
	SpecVersion string     `json:"specversion"`
	ID          string     `json:"id"`
	Source      string     `json:"source"`
	Type        string     `json:"type"`
	Subject     string     `json:"subject,omitempty"`
	Time        *time.Time `json:"time,omitempty"`
	Data        api.Change `json:"data"`
}

// message is a request body and the number of changes in it.
type message struct {
	body    []byte
	changes int
}

// id returns the value of the webhook-id header, a hash of the body. A feed position would not identify a
// request's contents, because batch boundaries move after a restart and a feed's settings can change.
func (m message) id() string { return "msg_" + digest(m.body) }

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

// pack encodes the longest prefix of changes that fits in maxBytes. It always includes at least one change.
func pack(feed string, changes []api.Change, maxBytes int) (message, error) {
	m := message{body: []byte{'['}}
	var event bytes.Buffer
	for _, c := range changes {
		id := c.ID
		// Receivers deduplicate by this id. A snapshot row may have no position, and a schema row may share
		// another row's position.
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
		m.body[len(m.body)-1] = ',' // replaces the encoder's newline
		m.changes++
	}
	m.body[len(m.body)-1] = ']'
	return m, nil
}
