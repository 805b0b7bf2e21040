package client

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// SetRule would neither send nor clear a field that ruleReplacement lacks.
func TestRuleReplacement_HasEveryFieldOfARule(t *testing.T) {
	namesOf := func(typ reflect.Type) (names []string) {
		for field := range typ.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			names = append(names, name)
		}
		return names
	}

	got := namesOf(reflect.TypeFor[ruleReplacement]())
	if want := namesOf(reflect.TypeFor[api.Rule]()); !slices.Equal(got, want) {
		t.Errorf("got the fields %q, want %q", got, want)
	}
}
