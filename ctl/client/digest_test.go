package client

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestDigestOf_ComparesJSONValues(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		a, b  string
		equal bool
	}{
		{`{"a":1,"b":{"c":2,"d":3}}`, `{"b": {"d":3, "c":2}, "a":1}`, true},
		{`{"a":"é<"}`, `{"\u0061":"\u00e9\u003c"}`, true},
		{`[1,100,0.5,0,-1.50]`, `[1.0,1E+2,5e-1,0.00,-15e-1]`, true},
		{`[9007199254740992]`, `[9007199254740993]`, false},
		{`[0.1]`, `[0.10000000000000000001]`, false},
		{`[1e-9999999999]`, `[1e-9999999998]`, false},
		{`[10]`, `[1]`, false},
		{`[-1]`, `[1]`, false},
		{`[1]`, `["1e0"]`, false},
		{`[1]`, `[true]`, false},
		{`[1,2]`, `[2,1]`, false},
		{`["a","b"]`, `["a\" \"b"]`, false},
		{`{"a":null}`, `{}`, false},
	} {
		a, errA := digestOf([]byte(tc.a))
		b, errB := digestOf([]byte(tc.b))
		if errA != nil || errB != nil || (a == b) != tc.equal {
			t.Errorf("%s and %s: equal is %t (%v, %v), want %t", tc.a, tc.b, a == b, errA, errB, tc.equal)
		}
	}
}

func TestDigestOf_RejectsWhatAMemberRejects(t *testing.T) {
	t.Parallel()
	nested := func(levels int) string { return strings.Repeat(`{"a":`, levels) + "1" + strings.Repeat("}", levels) }
	if _, err := digestOf([]byte(nested(api.MaxJSONDepth))); err != nil {
		t.Errorf("%d levels: %v", api.MaxJSONDepth, err)
	}

	for _, attrs := range []string{nested(api.MaxJSONDepth + 1), `{"a":1e999}`, `{"a":1,"a":2}`, `{"a":"\ud800"}`} {
		if _, err := digestOf([]byte(attrs)); err == nil {
			t.Errorf("digestOf(%s) succeeded, want an error", attrs)
		}
	}
}
