package members

import "testing"

func TestQualifyService(t *testing.T) {
	const pod = "nameserver 10.96.0.10\nsearch shop.svc.cluster.local svc.cluster.local cluster.local corp.example\noptions ndots:5\n"

	for _, c := range []struct{ name, resolvConf, want string }{
		{"tidal-peers", pod, "tidal-peers.shop.svc.cluster.local."},
		{"tidal-peers", "search\tshop.svc.k8s.example.\r\n", "tidal-peers.shop.svc.k8s.example."},
		{"tidal-peers.other", pod, "tidal-peers.other"},
		{"tidal-peers", "# search shop.svc.cluster.local\nsearch corp.example\n", "tidal-peers"},
		{"tidal-peers", "search\n", "tidal-peers"},
		{"tidal-peers", "", "tidal-peers"},
	} {
		if got := qualifyService(c.name, c.resolvConf); got != c.want {
			t.Errorf("%s with %q: got %s, want %s", c.name, c.resolvConf, got, c.want)
		}
	}
}
