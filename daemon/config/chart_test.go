package config

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"
)

// schema is the part of a JSON schema that names the settings and their types.
type schema struct {
	Ref        string            `json:"$ref"`
	Type       any               `json:"type"`
	Additional any               `json:"additionalProperties"`
	Properties map[string]schema `json:"properties"`
}

// schemaOf returns the schema that the chart needs for a type of the file.
func schemaOf(t reflect.Type) schema {
	if value, ok := fieldOfSetting(t); ok {
		t = value
	}
	switch t {
	case reflect.TypeFor[time.Duration]():
		return schema{Ref: "#/definitions/duration"}
	case reflect.TypeFor[size]():
		return schema{Ref: "#/definitions/size"}
	}
	if t.Kind() != reflect.Struct {
		types := map[reflect.Kind]string{reflect.String: "string", reflect.Int: "integer", reflect.Bool: "boolean", reflect.Map: "object", reflect.Slice: "array"}
		return schema{Type: types[t.Kind()]}
	}
	block := schema{Type: "object", Additional: false, Properties: map[string]schema{}}
	for i := range t.NumField() {
		block.Properties[t.Field(i).Tag.Get("yaml")] = schemaOf(t.Field(i).Type)
	}
	return block
}

// fieldOfSetting returns T if t is setting[T].
func fieldOfSetting(t reflect.Type) (reflect.Type, bool) {
	if t.Kind() != reflect.Struct {
		return nil, false
	}
	field, ok := t.FieldByName("value")
	return field.Type, ok
}

// Helm refuses a misspelt setting before it changes anything, also without hooks.
func TestChart_HasEverySettingInItsSchema(t *testing.T) {
	text, err := os.ReadFile("../../deploy/helm/tidal/values.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	var values schema
	if err := json.Unmarshal(text, &values); err != nil {
		t.Fatal(err)
	}
	got, want := values.Properties["config"].Properties, schemaOf(reflect.TypeFor[document]()).Properties
	// The chart writes these settings itself.
	maps.DeleteFunc(want, func(key string, _ schema) bool { return key == "members" || key == "tls" || key == "metrics" })
	maps.DeleteFunc(want["auth"].Properties, func(key string, _ schema) bool { return key == "peer_key_file" || key == "key_file" })
	if got, want := slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)); !slices.Equal(got, want) {
		t.Fatalf("the chart has the blocks %v, want %v", got, want)
	}
	for key := range want {
		if !reflect.DeepEqual(got[key], want[key]) {
			t.Errorf("config.%s is %v in the chart, want %v", key, got[key], want[key])
		}
	}
}
