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
	// Matches are ids that must remain. Additional ids need a permission.
	Matches []string `json:"matches,omitempty"`
	// Partial are the ids that a search lists after its matches. They may disappear, but additional ids need a permission.
	Partial []string `json:"partial,omitempty"`
	// Order are ids that must keep their order among each other.
	Order []string `json:"order,omitempty"`
	// Summary describes the matches, as facets do. It must stay unless there are more matches.
	Summary any `json:"summary,omitempty"`
}

func (o outcome) isEmpty() bool {
	return len(o.Fields) == 0 && len(o.Matches) == 0 && len(o.Order) == 0
}

func (o outcome) String() string { return fmt.Sprintf("%.700s", toJSON(o)) }

func toJSON(value any) string {
	text, _ := json.Marshal(value) // The bed has only plain values.
	return string(text)
}

// differenceKind classifies a difference, so that permitting a mild one does not hide a worse one.
type differenceKind int

const (
	changedResult differenceKind = iota // a lost match, or another value or order
	addedResults                        // additional results, and no other change
	moreWork                            // more than maxWorkRatio times the work
	newRefusal                          // never permitted
)

// difference is a way in which this tree behaves differently from a release.
type difference struct {
	kind    differenceKind
	text    string
	request string // set for the results of a workload

	// unit and ratio are set for moreWork.
	unit  unit
	ratio float64
}

// compareOutcomes returns the most serious difference between a release's outcome, want, and this tree's, or nil if there is none.
func compareOutcomes(want, got outcome) *difference {
	switch {
	case want.Refusal != "" && (got.Refusal == "" || got.Refusal == want.Refusal):
		return nil
	case want.Refusal != "":
		return &difference{kind: newRefusal, text: "it is refused with another code"}
	case got.Refusal != "":
		return &difference{kind: newRefusal, text: "it no longer succeeds"}
	}

	if text := describeChange(want, got); text != "" {
		return &difference{kind: changedResult, text: text}
	}
	if text := describeAdditions(want, got); text != "" {
		return &difference{kind: addedResults, text: text}
	}
	return nil
}

// describeAdditions describes the results that only got has, or returns "".
func describeAdditions(want, got outcome) string {
	before := slices.Concat(want.Matches, want.Partial)
	after := slices.Concat(got.Matches, got.Partial)
	if added := without(after, before); len(added) > 0 {
		return fmt.Sprintf("%d results, was %d; added: %.100s", len(after), len(before), toJSON(added))
	}

	// A partial match that becomes a full match changes counts, facets and sorted lists.
	if added := without(got.Matches, want.Matches); len(added) > 0 {
		return fmt.Sprintf("%d matches, was %d; added: %.100s", len(got.Matches), len(want.Matches), toJSON(added))
	}
	return ""
}

// describeChange describes the first part of want that got has lost or changed, or returns "".
func describeChange(want, got outcome) string {
	if lost := without(want.Matches, got.Matches); len(lost) > 0 {
		return fmt.Sprintf("%d of %d items no longer match: %.200s", len(lost), len(want.Matches), toJSON(lost))
	}
	if text := changedField("", want.Fields, got.Fields); text != "" {
		return text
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
		if text := changedField(path+"."+name, wanted[name], have[name]); text != "" {
			return text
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
		{"a further match", outcome{Matches: ab, Order: ab, Summary: 2}, outcome{Matches: acb, Order: acb, Summary: 3}, true},
		{"a further partial match", outcome{}, outcome{Partial: ab}, true},
		{"a partial match becomes a match", outcome{Partial: ab}, outcome{Matches: ab}, true},
		{"a lost partial match", outcome{Partial: acb}, outcome{Partial: ab}, false},
		{"a lost match", outcome{Matches: acb}, outcome{Matches: ab}, true},
		{"another order", outcome{Order: ba}, outcome{Order: acb}, true},
		{"another facet", outcome{Matches: ab, Summary: 2}, outcome{Matches: ab, Summary: 1}, true},
		{"a further field", nested(document{"a": 1}), nested(document{"a": 1, "b": 2}), false},
		{"a lost field", nested(document{"a": 1}), nested(document{"b": 1}), true},
		{"another value", nested(document{"a": 1}), nested(document{"a": 2}), true},
	} {
		if d := compareOutcomes(tc.want, tc.got); (d != nil) != tc.differs {
			t.Errorf("%s: the difference is %+v, want one: %t", tc.name, d, tc.differs)
		}
	}
}
