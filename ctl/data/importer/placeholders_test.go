package importer

import (
	"slices"
	"testing"
)

func TestLines_HaveNoPlaceholderAsAUser(t *testing.T) {
	const anonymous = `"item":"a","signal":"view"`
	for _, c := range []struct {
		user    string
		choices Choices
		isUser  bool
	}{
		{"NULL", Choices{}, false},
		{"undefined", Choices{}, false},
		{"None", Choices{}, false},
		{"NaN", Choices{}, false},
		{"N/A", Choices{}, false},
		{"Nat", Choices{}, true},
		{"0", Choices{}, true},
		{"0", Choices{Anonymous: []string{"0"}}, false},
		{"NULL", Choices{Anonymous: []string{"0"}}, false},
		{"NULL", Choices{Anonymous: []string{}}, true},
		{"NULL", Choices{LiteralIDs: true}, true},
	} {
		want := anonymous
		if c.isUser {
			want += `,"user":"` + c.user + `"`
		}
		if got := convert(t, "item,user\na,"+c.user+"\n", Signals, c.choices); !slices.Equal(got, []string{want}) {
			t.Errorf("%s with %+v: got %q, want %q", c.user, c.choices, got, want)
		}
	}
}

func TestLines_LeaveOutAnEventWhoseItemIsNull(t *testing.T) {
	want := []string{`"item":"None","signal":"view","user":"v"`}
	if got := convert(t, "item,user\nNULL,u\nNone,v\n", Signals, Choices{}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
