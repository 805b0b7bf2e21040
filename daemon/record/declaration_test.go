package record_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/record"
)

func TestDeclarationForEarlier_KeepsOnlyWhatTheyTake(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`{"name":"a","half_life":"1h","signals":{"<v>":{"weight":1}},"analysis":2,"age_ms":null}`: `{"half_life":"1h","signals":{"<v>":{"weight":1}}}`,
		`{"analysis":3, "sharded":true}`: `{"analysis":3,"sharded":true}`,
		`{"analysis":1}`:                 `{}`,
	} {
		if got, err := record.DeclarationForEarlier([]byte(body)); err != nil || string(got) != want {
			t.Errorf("%s becomes %s, %v; want %s", body, got, err, want)
		}
	}
}
