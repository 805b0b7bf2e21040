package verbatim

import (
	"bytes"
	"encoding/json/jsontext"
	"math"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// AppendChange appends c and a newline to b, like [Encode]. c.Attrs must be compact JSON. It writes the frequent kinds
// of change directly, because a general encoder needs 1.5 to 2.5 times the CPU time for a signal or an item.
func AppendChange(b []byte, c *api.Change) ([]byte, error) {
	isRare := c.IsMessage() || c.Schema != nil || c.Totals != nil || c.Applied != nil
	if isRare || bytes.Contains(c.Attrs, separatorEscape) {
		line := bytes.NewBuffer(b)
		err := Encode(line, c)
		return line.Bytes(), err
	}

	b = appendString(append(b, `{"id":`...), c.ID)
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
	return append(b, '}', '\n'), nil
}

func appendField(b []byte, name, value string) []byte {
	if value == "" {
		return b
	}
	return appendString(append(b, name...), value)
}

func appendString(b []byte, value string) []byte {
	b, _ = jsontext.AppendQuote(b, value) // It replaces invalid UTF-8, as encoding/json does.
	return b
}

func appendFloat(b []byte, v float64, bits int) []byte {
	format := byte('f')
	if a := math.Abs(v); a != 0 && (a < 1e-6 || a >= 1e21) {
		format = 'e'
	}
	return strconv.AppendFloat(b, v, format, -1, bits)
}
