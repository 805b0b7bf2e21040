package record

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

func TestChange_PurgesOnlyWithTheCapability(t *testing.T) {
	t.Parallel()
	hash := `"` + strings.Repeat("ab", 16) + `"`
	salted := `,"salt":` + hash

	for _, tc := range []struct {
		name, fields string
		want         api.Code
	}{
		{name: "accepted", fields: salted},
		{name: "without a salt", want: api.CodeBadRequest},
		{name: "everywhere", fields: salted + `,"everywhere":true`, want: api.CodeBadRequest},
	} {
		t.Run(tc.name, func(t *testing.T) {
			deletion := `{"purge":true,"at":"2026-01-01T00:00:00Z","user_hash":` + hash + tc.fields + `}`
			var d Decoder
			err := d.Change([]byte(`{"id":"00000000-1","kind":"applied","collection":"films","applied":[{"deleted_user":` + deletion + `}]}`))

			var got api.Code
			if err != nil {
				got = api.ProblemOf(err).Code
			}
			if got != tc.want {
				t.Fatalf("the error is %v, want the code %q", err, tc.want)
			}
			if err == nil && command.Inspect(d.Out.Bytes()).Needs != ident.CapPurge {
				t.Error("the record does not need the purge capability")
			}
		})
	}
}

func TestChange_KeepsLaterActivityOnlyWithTheCapability(t *testing.T) {
	t.Parallel()
	const at = `,"at":"2026-01-01T00:00:00Z"`

	for _, tc := range []struct {
		name, fields string
		dated        bool
		want         api.Code
		needs        ident.Capabilities
	}{
		{name: "accepted", fields: at + `,"keep_later":true`, dated: true, needs: ident.CapDated},
		{name: "turned off", fields: at + `,"keep_later":false`, needs: ident.CapApplied},
		{name: "not asked for", fields: at, dated: true, needs: ident.CapApplied},
		{name: "without the capability", fields: at + `,"keep_later":true`, want: api.CodeCapabilityMissing},
		{name: "without a time", fields: `,"keep_later":true`, dated: true, want: api.CodeBadRequest},
		{name: "not a boolean", fields: at + `,"keep_later":"yes"`, dated: true, want: api.CodeBadRequest},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d := Decoder{Dated: tc.dated}
			err := d.Change([]byte(`{"id":"00000000-1","kind":"delete_user","collection":"films","user":"ada"` + tc.fields + `}`))

			var got api.Code
			if err != nil {
				got = api.ProblemOf(err).Code
			}
			if got != tc.want {
				t.Fatalf("the error is %v, want the code %q", err, tc.want)
			}
			if err == nil && command.Inspect(d.Out.Bytes()).Needs != tc.needs {
				t.Errorf("the record needs %q, want %q", command.Inspect(d.Out.Bytes()).Needs, tc.needs)
			}
		})
	}
}
