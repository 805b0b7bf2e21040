package record

import (
	"bytes"
	"encoding/json"
	"maps"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// PatchSchema applies a JSON Merge Patch (RFC 7396) to the settings of a collection, and reads the result as Schema does. A setting
// that the patch removes gets its default.
func PatchSchema(have *api.Schema, patch []byte) (s entity.Schema, sharded bool, err error) {
	var r reader
	r.reset(patch)
	_, err = r.fields(nil)
	if err == nil { // Report the same errors as for a full schema, such as duplicate names.
		err = r.end()
	}
	if err != nil {
		return s, false, refusal(err)
	}
	changes, err := generic(patch[bytes.IndexByte(patch, '{'):])
	if err != nil {
		return s, false, api.BadField("", "%v", err)
	}
	settings, err := settingsOf(have)
	if err != nil {
		return s, false, err
	}
	dropPatchedSynonyms(settings, changes)

	initial := entity.DefaultCollection()
	merged := map[string]any{
		"half_life": initial.HalfLife.String(),
		"signals":   map[string]any{initial.Types[0].Name: api.SignalType{Weight: float64(initial.Types[0].Milli) / entity.MilliPerWeight}},
	}
	maps.Copy(merged, mergeSettings(settings, changes))
	text, err := json.Marshal(merged)
	if err != nil {
		return s, false, err
	}

	s, sharded, err = Schema(text)
	if have.HistoryRetention != "" && s.Retention == 0 { // Omitting the setting would keep its current value.
		s.Retention = entity.DefaultRetention(s.HalfLife)
	}
	return s, sharded, err
}

func settingsOf(s *api.Schema) (map[string]any, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	return generic(text)
}

// generic decodes an object, and keeps the text of its numbers.
func generic(text []byte) (object map[string]any, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err = d.Decode(&object)
	return object, err
}

// mergeSettings applies the merge patch to target, which may be nil, and returns it.
func mergeSettings(target, patch map[string]any) map[string]any {
	if target == nil {
		target = map[string]any{}
	}
	for name, value := range patch {
		switch value := value.(type) {
		case nil:
			delete(target, name)
		case map[string]any:
			inner, _ := target[name].(map[string]any)
			target[name] = mergeSettings(inner, value)
		default:
			target[name] = value
		}
	}
	return target
}
