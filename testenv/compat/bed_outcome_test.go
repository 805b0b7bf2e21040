//go:build soak

package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
)

// outcome is what a program sees of a step and may rely on. It has no scores, no order by relevance and no text for people.
type outcome struct {
	// Refusal is the status with the code of the error, or the exit code. It is empty after a success, and may become empty.
	Refusal string `json:"refusal,omitempty"`
	// Detail explains a refusal, and is not compared.
	Detail string `json:"detail,omitempty"`

	// Fields must keep their values. Their objects may gain members.
	Fields document `json:"fields,omitempty"`
	// Matches are ids that must remain. Others may join them.
	Matches []string `json:"matches,omitempty"`
	// Order are ids that must keep their order among each other.
	Order []string `json:"order,omitempty"`
	// Summary describes the matches, as facets do. It must stay unless there are more matches.
	Summary any `json:"summary,omitempty"`

	// traits are those of the step that only its result shows.
	traits []trait
}

func (o outcome) isEmpty() bool {
	return len(o.Fields) == 0 && len(o.Matches) == 0 && len(o.Order) == 0
}

func (o outcome) String() string { return fmt.Sprintf("%.700s", toJSON(o)) }

func toJSON(value any) string {
	text, _ := json.Marshal(value) // The bed has only plain values.
	return string(text)
}

// differenceOf says how got breaks a program that has seen want. It returns "" if it does not.
func differenceOf(want, got outcome) string {
	switch {
	case want.Refusal != "" && (got.Refusal == "" || got.Refusal == want.Refusal):
		return ""
	case want.Refusal != "":
		return "the refusal is another one"
	case got.Refusal != "":
		return "it no longer succeeds"
	}

	if lost := without(want.Matches, got.Matches); len(lost) > 0 {
		return fmt.Sprintf("%d of %d items no longer match: %.200s", len(lost), len(want.Matches), toJSON(lost))
	}
	if difference := changedField("", want.Fields, got.Fields); difference != "" {
		return difference
	}

	before := without(want.Order, without(want.Order, got.Order))
	after := without(got.Order, without(got.Order, want.Order))
	for i := range min(len(before), len(after)) {
		if before[i] != after[i] {
			return fmt.Sprintf("the order differs: place %d had %s, and has %s", i, before[i], after[i])
		}
	}

	if len(want.Matches) == len(got.Matches) && !reflect.DeepEqual(want.Summary, got.Summary) {
		return fmt.Sprintf("the same matches had the summary %.300s, and have %.300s", toJSON(want.Summary), toJSON(got.Summary))
	}
	return ""
}

// without returns the ids that are not among others.
func without(ids, others []string) []string {
	return missing(ids, slices.Sorted(slices.Values(others)))
}

// changedField describes the first value within want that got lacks.
func changedField(path string, want, got any) string {
	wanted, wantsObject := want.(document)
	have, hasObject := got.(document)
	if !wantsObject || !hasObject {
		if reflect.DeepEqual(want, got) {
			return ""
		}
		return fmt.Sprintf("%s was %.300s, and is %.300s", path, toJSON(want), toJSON(got))
	}

	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if difference := changedField(path+"."+name, wanted[name], have[name]); difference != "" {
			return difference
		}
	}
	return ""
}

func TestSoak_OutcomesDifferOnlyInWhatProgramsRelyOn(t *testing.T) {
	t.Parallel()
	ab, ba, acb := []string{"a", "b"}, []string{"b", "a"}, []string{"a", "c", "b"}
	nested := func(inner document) outcome { return outcome{Fields: document{"search": inner}} }

	for _, tc := range []struct {
		name      string
		want, got outcome
		differs   bool
	}{
		{"a refusal becomes a success", outcome{Refusal: "400"}, outcome{Matches: ab}, false},
		{"a success becomes a refusal", outcome{}, outcome{Refusal: "400"}, true},
		{"another refusal", outcome{Refusal: "400"}, outcome{Refusal: "401"}, true},
		{"another wording", outcome{Refusal: "400", Detail: "a"}, outcome{Refusal: "400", Detail: "b"}, false},
		{"another relevance", outcome{Matches: ab}, outcome{Matches: ba}, false},
		{"a further match", outcome{Matches: ab, Order: ab, Summary: 2}, outcome{Matches: acb, Order: acb, Summary: 3}, false},
		{"a lost match", outcome{Matches: acb}, outcome{Matches: ab}, true},
		{"another order", outcome{Order: ba}, outcome{Order: acb}, true},
		{"another facet", outcome{Matches: ab, Summary: 2}, outcome{Matches: ab, Summary: 1}, true},
		{"a further field", nested(document{"a": 1}), nested(document{"a": 1, "b": 2}), false},
		{"a lost field", nested(document{"a": 1}), nested(document{"b": 1}), true},
		{"another value", nested(document{"a": 1}), nested(document{"a": 2}), true},
	} {
		if difference := differenceOf(tc.want, tc.got); (difference != "") != tc.differs {
			t.Errorf("%s: the difference is %q, want one: %t", tc.name, difference, tc.differs)
		}
	}
}
