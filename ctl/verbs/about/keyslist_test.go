package about

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/former"
)

func TestKeysList_SaysWhichFormerSecretsHaveNoEffect(t *testing.T) {
	t.Parallel()
	kept := drift.FormerSecret{FormerSecret: api.FormerSecret{Key: "shop"}}
	partial := drift.FormerSecret{FormerSecret: kept.FormerSecret, Lacking: []string{"b", "c"}}

	for _, c := range []struct {
		secrets            []drift.FormerSecret
		headline, lastNote string
	}{
		{slices.Repeat([]drift.FormerSecret{kept}, former.MaxPerKey), "no differences", "of shop is kept until"},
		{slices.Repeat([]drift.FormerSecret{kept}, former.MaxPerKey+1), "no differences", "shop has MORE THAN 8"},
		{[]drift.FormerSecret{{}}, "no differences", "it does not belong to any key"},
		{[]drift.FormerSecret{partial}, "different previous secrets", "of shop is NOT ON b,c"},
	} {
		a := keysAnswer{Credentials: []drift.Credential{{Kind: drift.APIKey, Name: "shop"}}, FormerSecrets: c.secrets}
		v := keysDocument(a).View(false)
		if !strings.Contains(v.Headline, c.headline) || !strings.Contains(v.Notes[len(v.Notes)-1], c.lastNote) {
			t.Errorf("got %q and %q, want %q and %q", v.Headline, v.Notes, c.headline, c.lastNote)
		}
	}
}
