package record

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Patch is a JSON Merge Patch (RFC 7396) for an item's attributes, in canonical form.
type Patch []byte

// Patch decodes the body of a request to patch item id. As in an item, the id and collection fields are not
// attributes: id must match the item's, and collection must match d.Collection, or sets it if it is empty. If
// d.Nested is set, the patch is in the attrs field.
func (d *Decoder) Patch(body []byte, id string) (_ Patch, err error) {
	d.reset(body)
	d.found, err = d.fields(d.found[:0])
	if err == nil {
		err = d.end()
	}
	if err != nil {
		return nil, refusal(err)
	}
	var attrs []field
	for _, f := range d.found {
		switch {
		case f.name == "id":
			named, err := d.id(f)
			if err != nil {
				return nil, err
			}
			if named != id {
				return nil, api.BadField("id", "%q differs from the id in the path; a patch cannot rename an item", api.Shortened(named))
			}
		case f.name == "collection":
			named, err := d.collection(f)
			if err != nil {
				return nil, err
			}
			if d.Collection != "" && named != d.Collection {
				return nil, api.BadField("collection", "%q differs from the parameter collection; a patch cannot move an item", api.Shortened(named))
			}
			d.Collection = named
		case !d.Nested:
			attrs = append(attrs, f)
		case f.name != "attrs":
			return nil, d.unknown(f, "a patch with attrs=nested")
		case f.value.Kind() != '{':
			return nil, wants("attrs", "an object", f.value)
		default:
			d.inner.reset(f.value)
			attrs, err = d.inner.fields(nil)
			if err != nil {
				return nil, refusal(err)
			}
		}
	}
	if err := d.canonical(attrs); err != nil {
		return nil, refusal(err)
	}
	return d.attrs, nil
}

// Apply returns attrs with the patch applied. Both input and output are in canonical form. It returns an
// *api.Problem if the result is too large.
func (p Patch) Apply(attrs []byte) ([]byte, error) {
	var d Decoder
	d.reset(appendMerged(nil, attrs, p))
	merged, err := d.fields(nil)
	if err == nil {
		err = d.canonical(merged)
	}
	if err != nil {
		return nil, refusal(err)
	}
	if size := len(d.attrs); size > api.MaxItemBytes {
		detail := fmt.Sprintf("the patch would make an item of %d bytes, limit %d", size, api.MaxItemBytes)
		return nil, api.NewProblem(api.CodeTooLarge, detail).Exceeds(float64(size), api.MaxItemBytes, "bytes")
	}
	return d.attrs, nil
}

// appendMerged applies patch to target and appends the result to b, with object members unsorted. A target
// that is not an object is treated as empty.
func appendMerged(b, target, patch []byte) []byte {
	if patch[0] != '{' {
		return append(b, patch...)
	}
	b = append(b, '{')
	start := len(b)
	name := func(key []byte) {
		if len(b) > start {
			b = append(b, ',')
		}
		b = append(append(append(b, '"'), key...), '"', ':')
	}
	patched := map[string][]byte{} // previous value of each patched member, or nil
	for key := range entity.Members(patch) {
		patched[string(key)] = nil
	}
	for key, value := range entity.Members(target) {
		if _, ok := patched[string(key)]; ok {
			patched[string(key)] = value
			continue
		}
		name(key)
		b = append(b, value...)
	}
	for key, value := range entity.Members(patch) {
		if value[0] != 'n' {
			name(key)
			b = appendMerged(b, patched[string(key)], value)
		}
	}
	return append(b, '}')
}
