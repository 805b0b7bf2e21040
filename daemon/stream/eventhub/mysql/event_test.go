package mysql

import (
	"maps"
	"testing"
)

func TestLabelsOf_KeepsValuesAsWritten(t *testing.T) {
	t.Parallel()
	got := labelsOf([]byte(`{"account": 1234567890123456789, "version": 1.10, "team": "R\u0026D", "spot": true, "owner": null, "tags": ["a<b", 9007199254740993]}`))
	want := map[string]string{
		"account": "1234567890123456789",
		"version": "1.10",
		"team":    "R&D",
		"spot":    "true",
		"owner":   "null",
		"tags":    `["a<b",9007199254740993]`,
	}
	if !maps.Equal(got, want) {
		t.Errorf("labelsOf = %q, want %q", got, want)
	}
}
