package reach

import (
	"strings"
	"testing"
)

func TestLoopbackWarnings(t *testing.T) {
	for addrs, want := range map[string]string{
		"localhost:1":                      "",
		"localhost:1 127.0.0.2:1 [::1]:1":  "",
		"db1:1 10.0.0.2:1 localhost.lan:1": "",
		"localhost:1 db2:1 db3:1":          "the member at db2:1 cannot reach localhost:1 from",
		"db1:1 LocalHost.:1":               "cannot reach LocalHost.:1 from",
		"127.0.1.1:1 10.0.0.2:1 [::1]:1":   "cannot reach 127.0.1.1:1 or [::1]:1 from",
	} {
		got := strings.Join(LoopbackWarnings(strings.Fields(addrs)), "\n")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", addrs, got, want)
		}
	}
}
