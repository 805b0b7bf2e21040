package httpd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// BenchmarkOtherSecrets sends signals with a new idempotency key each, from an API key with some other secrets, to a member that applies
// them in memory.
func BenchmarkOtherSecrets(b *testing.B) {
	for _, signals := range []int{1, 1000} {
		for _, others := range [][]string{nil, {"a"}, {"a", "b", "c", "d"}} {
			b.Run(fmt.Sprintf("signals=%d/others=%d", signals, len(others)), func(b *testing.B) {
				keys := map[string]auth.Principal{"own": {Name: "shop", Roles: auth.Roles()}}
				leader := start(b, options{keys: keys, others: map[string][]string{"own": others}}, "a")[0]
				leader.member.Activate(b, ident.Eager)

				event := 0
				records := make([]string, signals)
				for b.Loop() {
					for i := range records {
						event++
						records[i] = fmt.Sprintf(`{"item":"item-%d","signal":"view","key":"event-%d"}`, event%100, event)
					}
					leader.sendAs("own", "/signals", "["+strings.Join(records, ",")+"]", "")
				}
			})
		}
	}
}
