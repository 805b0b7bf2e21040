package record

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"unsafe"

	"encoding/json/jsontext"
	"encoding/json/v2"

	"github.com/tidaldb/tidal/daemon/api"
)

// A field is one member of a JSON object: its name, and its value as JSON text.
type field struct {
	name  string
	value jsontext.Value
}

// reader parses one JSON text. It refuses what encoding/json accepts silently: invalid UTF-8, a lone surrogate, and a
// name that occurs twice in an object. Its results are parts of the text, so the text must not change while they are
// used.
type reader struct {
	text   []byte
	source bytes.Buffer
	json   jsontext.Decoder
}

func (r *reader) reset(text []byte, options ...jsontext.Options) {
	text = TrimBOM(text)
	r.text, r.source = text, *bytes.NewBuffer(text)
	r.json.Reset(&r.source, options...)
}

// value returns the next value without the white space around it.
func (r *reader) value() (jsontext.Value, error) {
	v, err := r.json.ReadValue()
	end := r.json.InputOffset()
	return r.text[end-int64(len(v)) : end : end], err // v is valid only until the next call
}

// fields appends the fields of the next value, which must be an object.
func (r *reader) fields(to []field) ([]field, error) {
	if err := r.open('{'); err != nil {
		return to, err
	}
	for r.json.PeekKind() != '}' {
		name, err := r.value()
		if err != nil {
			return to, err
		}
		value, err := r.value()
		if err != nil {
			return to, err
		}
		to = append(to, field{unquote(name), value})
	}
	_, err := r.json.ReadToken()
	return to, err
}

// open enters an object or an array, whose first byte is kind.
func (r *reader) open(kind jsontext.Kind) error {
	if got := r.json.PeekKind(); got != kind && got != 0 { // 0: ReadToken has the error
		return api.BadField("", "expected %s, not %s", describe(kind), describe(got))
	}
	_, err := r.json.ReadToken()
	return err
}

// end refuses anything that follows the value.
func (r *reader) end() error {
	switch _, err := r.json.ReadToken(); {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	}
	return api.BadField("", "unexpected data after the end of the JSON text at byte %d", r.json.InputOffset()-1)
}

// unquote returns the value of a JSON string that was read without an error: a part of the text or, if
// it has escapes, a copy.
func unquote(v jsontext.Value) string {
	if bytes.IndexByte(v, '\\') < 0 {
		v = v[1 : len(v)-1]
		return unsafe.String(unsafe.SliceData(v), len(v))
	}
	plain, _ := jsontext.AppendUnquote(nil, v)
	return string(plain)
}

// describe names a kind of JSON value.
func describe(k jsontext.Kind) string {
	switch k {
	case '{':
		return "an object"
	case '[':
		return "an array"
	case '"':
		return "a string"
	case '0':
		return "a number"
	case 't', 'f':
		return "a boolean"
	}
	return k.String()
}

// refusal turns an error of the JSON library into one that names the field. Others stay as they are.
func refusal(err error) error {
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if errors.Is(e, jsontext.ErrDuplicateName) {
			return api.BadField(path(e.JSONPointer), "given twice")
		}
		return api.BadField(path(e.JSONPointer), "%s at byte %d", e.Err, e.ByteOffset)
	}
	if errors.Is(err, io.EOF) {
		return api.BadField("", "the JSON text is empty")
	}
	return err
}

// path writes a JSON pointer as error messages name fields: /3/item is [3].item. A position within a
// field's array is left out.
func path(p jsontext.Pointer) string {
	var b strings.Builder
	for token := range p.Tokens() {
		_, err := strconv.ParseUint(token, 10, 32)
		switch {
		case err == nil && b.Len() == 0:
			fmt.Fprintf(&b, "[%s]", token)
		case err != nil && b.Len() == 0:
			b.WriteString(token)
		case err != nil:
			b.WriteString("." + token)
		}
	}
	return api.Shortened(b.String())
}

// Object reads the body of a request, one JSON object, into the struct that v points to. It is as strict
// as Decoder: a field that the struct does not have is refused.
func Object(body []byte, v any) error {
	err := json.Unmarshal(TrimBOM(body), v, json.RejectUnknownMembers(true), usualForms)
	e, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok:
		return bodyRefusal(body, err)
	case errors.Is(e.Err, json.ErrUnknownName):
		return api.BadField(path(e.JSONPointer), "there is no such field")
	case e.Err != nil && e.JSONKind == 0: // the error is that of usualForms
		return api.BadField(path(e.JSONPointer), "%v", e.Err)
	case e.Err != nil:
		return api.BadField(path(e.JSONPointer), "%s: %v", describe(e.JSONKind), e.Err)
	}
	return api.BadField(path(e.JSONPointer), "is %s, expected %s", describe(e.JSONKind), describeType(e.GoType))
}

// describeType returns the JSON type that decodes into t, because a client should not have to know Go's names.
func describeType(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return describeType(t.Elem())
	case reflect.Slice, reflect.Array:
		return "an array"
	case reflect.Map, reflect.Struct:
		return "an object"
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "a boolean"
	case reflect.Float32, reflect.Float64:
		return "a number"
	default:
		return "an integer"
	}
}
