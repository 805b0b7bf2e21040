package change

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Line is a line of a change feed with its text. Readers share lines, so a Line never changes.
type Line struct {
	api.Change
	Position Position // that in its ID
	Text     []byte   // JSON, with a line break
	Private  bool     // it is a user's deletion that limited API keys must not see

	keys [][16]byte // the hashes of its idempotency keys, for AttachReceipts
}

// MakeLine returns the line of c at a position.
func MakeLine(c api.Change, at Position) *Line {
	c.ID = at.String()
	return &Line{Change: c, Position: at, Text: text(&c)}
}

// Rounded returns l as a reader gets it that has not asked for the mantissas of totals and the ages of copied items.
func (l *Line) Rounded() *Line {
	if l.Created != 0 {
		c := l.Change
		c.Created = 0
		return MakeLine(c, l.Position)
	}
	if l.Totals == nil {
		return l
	}
	if c, changed := rounded(l.Change); changed {
		return MakeLine(c, l.Position)
	}
	return l
}

// text returns c as a line of JSON, as encoding/json does. It encodes the frequent kinds directly,
// because a jsontext.Encoder needs 1.5 to 2.5 times the CPU time for a signal or an item.
func text(c *api.Change) []byte {
	if c.IsMessage() || c.Schema != nil || c.Totals != nil || c.Applied != nil {
		var b bytes.Buffer
		e := json.NewEncoder(&b)
		e.SetEscapeHTML(false) // attributes are sent as they were written
		if err := e.Encode(c); err != nil {
			panic(err) // our own types cannot fail
		}
		return b.Bytes()
	}
	b := make([]byte, 0, 192+len(c.Attrs)+12*len(c.Vector))
	b = append(append(append(b, `{"id":"`...), c.ID...), '"')
	if c.At != nil {
		b = append(c.At.AppendFormat(append(b, `,"at":"`...), time.RFC3339Nano), '"')
	}
	b = appendField(b, `,"kind":`, c.Kind)
	b = appendField(b, `,"collection":`, c.Collection)
	b = appendField(b, `,"item":`, c.Item)
	if len(c.Attrs) > 0 {
		b = append(append(b, `,"attrs":`...), c.Attrs...)
	}
	for i, v := range c.Vector {
		if i == 0 {
			b = append(b, `,"vector":[`...)
		} else {
			b = append(b, ',')
		}
		b = appendFloat(b, float64(v), 32)
	}
	if len(c.Vector) > 0 {
		b = append(b, ']')
	}
	b = appendField(b, `,"signal":`, c.Signal)
	b = appendField(b, `,"user":`, c.User)
	if c.Weight != 0 {
		b = appendFloat(append(b, `,"weight":`...), c.Weight, 64)
	}
	b = appendField(b, `,"op":`, c.Op)
	if c.KeepLater {
		b = append(b, `,"keep_later":true`...)
	}
	if c.KeepActivity {
		b = append(b, `,"keep_activity":true`...)
	}
	b = appendField(b, `,"user_hash":`, c.UserHash)
	b = appendField(b, `,"salt":`, c.Salt)
	if c.TS != nil {
		b = append(c.TS.AppendFormat(append(b, `,"ts":"`...), time.RFC3339Nano), '"')
	}
	b = appendField(b, `,"means":`, c.Means)
	b = appendField(b, `,"key_hash":`, c.KeyHash)
	if c.Created != 0 {
		b = strconv.AppendInt(append(b, `,"created":`...), c.Created, 10)
	}
	if c.AsOf != 0 {
		b = strconv.AppendUint(append(b, `,"as_of":`...), c.AsOf, 10)
	}
	return append(b, '}', '\n')
}

func appendField(b []byte, name, value string) []byte {
	if value == "" {
		return b
	}
	return entity.AppendString(append(b, name...), value)
}

func appendFloat(b []byte, v float64, bits int) []byte {
	format := byte('f')
	if a := math.Abs(v); a != 0 && (a < 1e-6 || a >= 1e21) {
		format = 'e'
	}
	return strconv.AppendFloat(b, v, format, -1, bits)
}
