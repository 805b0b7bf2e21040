package importer_test

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestRefusalOf_NamesATimeInTheFuture(t *testing.T) {
	t.Parallel()
	const detail = "any wording"
	for _, tc := range []struct {
		code       api.Code
		text, want string
	}{
		{api.CodeBadRequest, `{"ts":7258118400000}`, "the time 2200-01-01T00:00:00Z is in the future by the leader's clock"},
		{api.CodeBadRequest, `{"ts":1000000000000}`, detail},
		{api.CodeBadRequest, `{"attrs":{"ts":7258118400000}}`, detail},
		{api.CodeUnknownSignal, `{"ts":7258118400000}`, detail},
	} {
		got := importer.RefusalOf(load.Refusal{Line: load.Line{Text: []byte(tc.text)}, Code: tc.code, Detail: detail})
		if got.Reason != tc.want {
			t.Errorf("%s of %s: %q, want %q", tc.code, tc.text, got.Reason, tc.want)
		}
	}
}
