// Package record turns the JSON records that clients send into the binary commands of a write.
//
// A record is a signal, an item, an embedding or a hard negative. It is checked here as far as it depends
// on the request alone: shape, ranges and sizes. What depends on the state is checked where the write is
// applied. Every error is an *api.Problem that names the field.
//
// Start with Decoder.Records. Package command defines the binary form.
package record

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// A Decoder collects the records of one write in Out. A record that is refused leaves nothing there.
type Decoder struct {
	Out command.Builder
	// Principal is the client whose idempotency keys the records have.
	Principal string
	// HashKey returns the hash of an idempotency key of the principal. If it is nil, that is command.HashKey.
	HashKey func(principal, key string) [16]byte
	// Collection is that of records that name none; empty: command.DefaultCollection.
	Collection string
	// Nested says that items have their attributes in the object attrs, where every name is free. Otherwise the attributes
	// are next to the id.
	Nested bool
	// CheckTime refuses a signal whose time, in Unix milliseconds, is in the future. If it is nil, the member that
	// accepts the write checks that.
	CheckTime func(ms int64) error
	// CheckSignal may change or refuse each signal, which has the given idempotency key or none. If it is nil, all are taken.
	CheckSignal func(s *command.Signal, key string) error
	// Sender makes each signal without an idempotency key count once for that sender. If it is nil, the signals have no sender.
	Sender *command.SenderPrefix
	// CheckHardNeg is CheckSignal for hard negatives. It may add the user.
	CheckHardNeg func(h *command.HardNeg, key string) error
	// CheckUnnamedDeletion may refuse the deletion of a user whose line names no collection. If it is nil, all are accepted.
	CheckUnnamedDeletion func() error
	// MayDeleteCollections lets Change take a line that deletes a collection.
	MayDeleteCollections bool
	// Dated reports that the log uses the dated capability. Change then accepts lines with api.Change.KeepLater, and hard
	// negatives are stored with their original time.
	Dated bool
	// Named is the collection that a record has named last, even if the record was then refused.
	Named string

	reader
	array  bool   // the record is an element of an array
	copied copied // of the lines that Change has read
	// replayed: the signal is from another cluster, whose clock may be ahead. Its time is then that of this one.
	replayed bool

	// Memory that is used again for the next record.
	found  []field
	nested []field
	attrs  []byte
	vector []byte
	inner  reader // of a value that was read as a part of the record
}

// Records reads a request body: one record of a kind (api.KindSignal and the like), or an array of them.
func (d *Decoder) Records(body []byte, kind string) (array bool, err error) {
	array, err = d.records(body, kind)
	return array, bodyRefusal(body, err)
}

func (d *Decoder) records(body []byte, kind string) (array bool, err error) {
	d.reset(body)
	if d.array = d.json.PeekKind() == '['; !d.array {
		if err := d.next(kind); err != nil {
			return false, err
		}
		return false, d.end()
	}
	if err := d.open('['); err != nil {
		return true, err
	}
	for d.json.PeekKind() != ']' {
		if d.Out.Count() == api.MaxRecords {
			return true, api.BadField("", "the array has more than %d records", api.MaxRecords)
		}
		if err := d.next(kind); err != nil {
			return true, err
		}
	}
	if _, err := d.json.ReadToken(); err != nil {
		return true, err
	}
	if d.Out.Count() == 0 {
		return true, api.BadField("", "the array is empty")
	}
	return true, d.end()
}

// next reads the next value as a record.
func (d *Decoder) next(kind string) (err error) {
	start := d.json.InputOffset()
	if d.found, err = d.fields(d.found[:0]); err != nil {
		return err
	}
	return d.add(kind, d.found, int(d.json.InputOffset()-start))
}

// Line reads one line of a stream. Its field "kind" says what record it is. An empty line adds no record.
func (d *Decoder) Line(line []byte) error {
	if Blank(line) {
		return nil
	}
	if err := d.lineFields(line); err != nil {
		return err
	}
	kind, err := d.take("kind")
	if err != nil {
		return err
	}
	if kind == "" {
		return api.BadField("kind", "is missing")
	}
	if kind != api.KindItem {
		return d.add(kind, d.found, len(line))
	}
	key, err := d.itemKey()
	if err != nil {
		return err
	}
	err = d.add(kind, d.found, len(line))
	if err == nil {
		d.keyLast(key)
	}
	return err
}

// lineFields finds the fields of a line, which must be one object.
func (d *Decoder) lineFields(line []byte) (err error) {
	d.reset(line)
	if d.found, err = d.fields(d.found[:0]); err == nil {
		err = d.end()
	}
	if err != nil {
		return lineRefusal(line, err)
	}
	return nil
}

// itemKey removes the idempotency key from the fields of an item in a stream; empty: it has none. Among flat attributes, a key
// that is no string is refused, because it is more likely an attribute, which would be lost silently.
func (d *Decoder) itemKey() (string, error) {
	f, ok := d.remove("key")
	if !ok {
		return "", nil
	}
	if !d.Nested && !f.null() && f.value.Kind() != '"' {
		return "", api.BadField("key", "is %s, expected a string: it is the idempotency key of the line; for an attribute of that name, use attrs=nested", describe(f.value.Kind()))
	}
	return d.optionalID(f)
}

// take removes a field from those that were found and returns its string; empty: it was not there.
func (d *Decoder) take(name string) (string, error) {
	f, ok := d.remove(name)
	if !ok {
		return "", nil
	}
	return d.name(f)
}

// remove removes a field from those that were found, and returns it if it was there.
func (d *Decoder) remove(name string) (field, bool) {
	i := slices.IndexFunc(d.found, func(f field) bool { return f.name == name })
	if i < 0 {
		return field{}, false
	}
	f := d.found[i]
	d.found = slices.Delete(d.found, i, i+1)
	return f, true
}

// add adds one record, whose text has size bytes.
func (d *Decoder) add(kind string, fields []field, size int) error {
	switch kind {
	case api.KindSignal:
		return d.signal(fields)
	case api.KindItem:
		return d.item(fields, size, d.Nested)
	case api.KindEmbedding:
		return d.embedding(fields)
	case api.KindHardNeg:
		return d.hardNeg(fields, 0)
	case api.KindDelete, api.KindDeleteUser:
		return d.deletion(kind, fields, command.DeleteUser{})
	}
	return api.BadField("kind", "%q is not one of signal, item, embedding, hardneg, delete or delete_user", api.Shortened(kind))
}

func (d *Decoder) signal(fields []field) error {
	s := command.Signal{Collection: d.Collection, Milli: entity.MilliPerWeight}
	var key string
	for _, f := range fields {
		var err error
		switch f.name {
		case "signal":
			s.Type, err = d.id(f)
		case "weight":
			if !f.null() {
				s.Milli, err = milli(d.named(f.name), unquotedNumber(f.value), api.MinWeight)
			}
		case "ts":
			if !f.null() {
				s.At, err = d.time(f)
			}
		case "item":
			s.Item, err = d.id(f)
		case "user":
			s.User, err = d.optionalID(f)
		case "collection":
			s.Collection, err = d.collection(f)
		case "key":
			key, err = d.optionalID(f)
		default:
			err = d.unknown(f, "a signal")
		}
		if err != nil {
			return err
		}
	}
	switch {
	case s.Item == "":
		return d.missing("item")
	case s.Type == "":
		return d.missing("signal")
	}
	if s.At != 0 && d.CheckTime != nil {
		if err := d.CheckTime(s.At); err != nil && !d.replayed {
			return err
		} else if err != nil {
			s.At = 0 // now
		}
	}
	if d.CheckSignal != nil {
		checked := s // only this copy escapes to the heap
		if err := d.CheckSignal(&checked, key); err != nil {
			return err
		}
		s = checked
	}
	d.Out.Signal(s)
	switch {
	case key != "":
		d.keyLast(key)
	case d.Sender != nil:
		d.Out.KeyLastOnce(*d.Sender, s)
	}
	return nil
}

func (d *Decoder) embedding(fields []field) error {
	e := command.Embedding{Collection: d.Collection}
	var key string
	for _, f := range fields {
		var err error
		switch f.name {
		case "vector":
			e.Vector, err = d.floats(f)
		case "item":
			e.Item, err = d.id(f)
		case "collection":
			e.Collection, err = d.collection(f)
		case "key":
			key, err = d.optionalID(f)
		default:
			err = d.unknown(f, "an embedding")
		}
		if err != nil {
			return err
		}
	}
	switch {
	case e.Item == "":
		return d.missing("item")
	case e.Vector == nil:
		return d.missing("vector")
	}
	d.Out.Embedding(e)
	d.keyLast(key)
	return nil
}

// floats reads an array of 1 to api.MaxDimension numbers, each as the nearest 32-bit float in
// little-endian order. The result is valid until the next call.
func (d *Decoder) floats(f field) ([]byte, error) {
	name := d.named(f.name)
	if f.value.Kind() != '[' {
		return nil, wants(name, "an array of numbers", f.value)
	}
	d.vector = d.vector[:0]
	d.inner.reset(f.value)
	_ = d.inner.open('[')
	n := 0
	for ; d.inner.json.PeekKind() != ']'; n++ {
		v, _ := d.inner.value() // without an error: the whole text was read before
		x, err := strconv.ParseFloat(string(v), 32)
		switch {
		case n == api.MaxDimension:
			return nil, api.BadField(name, "has more than %d numbers", api.MaxDimension)
		case v.Kind() != '0':
			return nil, wants(fmt.Sprintf("%s[%d]", name, n), "a number", v)
		case err != nil:
			return nil, api.BadField(name, "number %d, %s, does not fit in a 32-bit float", n, api.Shortened(v))
		}
		d.vector = binary.LittleEndian.AppendUint32(d.vector, math.Float32bits(float32(x)))
	}
	if n == 0 {
		return nil, api.BadField(name, "is empty; expected 1 to %d numbers", api.MaxDimension)
	}
	return d.vector, nil
}

func (d *Decoder) hardNeg(fields []field, at int64) error {
	h := command.HardNeg{Collection: d.Collection, At: at, KeepsTime: d.Dated && at != 0}
	var op, key string
	for _, f := range fields {
		var err error
		switch f.name {
		case "op":
			if op, err = d.name(f); err == nil && op != api.OpHide && op != api.OpUnhide {
				err = api.BadField(d.named("op"), "%q is neither hide nor unhide", api.Shortened(op))
			}
		case "item":
			h.Item, err = d.id(f)
		case "user":
			h.User, err = d.id(f)
		case "collection":
			h.Collection, err = d.collection(f)
		case "key":
			key, err = d.optionalID(f)
		default:
			err = d.unknown(f, "a hard negative")
		}
		if err != nil {
			return err
		}
	}
	if d.CheckHardNeg != nil {
		if err := d.CheckHardNeg(&h, key); err != nil {
			return err
		}
	}
	switch {
	case h.Item == "":
		return d.missing("item")
	case h.User == "":
		return d.missing("user")
	case op == "":
		return d.missing("op")
	}
	h.Hide = op == api.OpHide
	d.Out.HardNeg(h)
	d.keyLast(key)
	return nil
}

// named is a field's name in an error message: in an array, with the position of its record.
func (d *Decoder) named(name string) string {
	name = api.Shortened(name)
	switch {
	case !d.array:
		return name
	case name == "":
		return fmt.Sprintf("[%d]", d.Out.Count())
	}
	return fmt.Sprintf("[%d].%s", d.Out.Count(), name)
}

func (d *Decoder) unknown(f field, record string) error {
	return api.BadField(d.named(f.name), "%s has no such field", record)
}

func (d *Decoder) missing(name string) error {
	return api.BadField(d.named(name), "is missing")
}

// keyLast gives the record added last its idempotency key; empty: it has none.
func (d *Decoder) keyLast(key string) {
	if key == "" {
		return
	}

	hash := command.HashKey
	if d.HashKey != nil {
		hash = d.HashKey
	}
	d.Out.KeyLast(hash(d.Principal, key))
}

// id reads a string of 1 to api.MaxIDBytes bytes, or an integer, which stands for the string of its digits.
func (d *Decoder) id(f field) (string, error) {
	if f.value.Kind() != '0' {
		return d.name(f)
	}
	v, err := numericID(f.value)
	if err != nil {
		return "", api.BadField(d.named(f.name), "is %s: %v", api.Shortened(f.value), err)
	}
	if len(v) > api.MaxIDBytes {
		return "", api.CheckID(d.named(f.name), v)
	}
	return v, nil
}

// optionalID is id for a field that may be null, which gives the empty string.
func (d *Decoder) optionalID(f field) (string, error) {
	if f.null() {
		return "", nil
	}
	return d.id(f)
}

// name reads a string of 1 to api.MaxIDBytes bytes.
func (d *Decoder) name(f field) (string, error) {
	if f.value.Kind() != '"' {
		return "", wants(d.named(f.name), "a string", f.value)
	}
	v := unquote(f.value)
	if len(v) == 0 || len(v) > api.MaxIDBytes {
		return "", api.CheckID(d.named(f.name), v)
	}
	return v, nil
}

// collection reads the name of a collection that clients can write to. Null stands for that of records that name none.
func (d *Decoder) collection(f field) (string, error) {
	if f.null() {
		return d.Collection, nil
	}
	v, err := d.name(f)
	if err == nil {
		d.Named, err = v, api.CheckWritable(d.named(f.name), v)
	}
	return v, err
}

// milli reads a weight from least to api.MaxWeight and returns it in thousandths.
func milli(name string, v jsontext.Value, least float64) (uint64, error) {
	if v.Kind() != '0' {
		return 0, wants(name, "a number", v)
	}
	w, err := strconv.ParseFloat(string(v), 64)
	switch {
	case err != nil:
		return 0, api.BadField(name, "%s is out of range", api.Shortened(v))
	case w > api.MaxWeight:
		return 0, api.BadField(name, "%s is above the limit %v", api.Shortened(v), api.MaxWeight).Exceeds(w, api.MaxWeight, "")
	case w < least:
		return 0, api.BadField(name, "%s is below the minimum %v", api.Shortened(v), least).Exceeds(w, least, "")
	}
	return uint64(math.Round(w * entity.MilliPerWeight)), nil
}

// wants refuses a value of the wrong kind.
func wants(name, want string, got jsontext.Value) error {
	return api.BadField(name, "is %s, expected %s", describe(got.Kind()), want)
}
