package dev

import (
	"fmt"
	"strings"
	"testing"
)

func TestMetricsAddrs_GiveEachMemberAPort(t *testing.T) {
	for _, tc := range []struct {
		base      int
		set, want string
	}{
		{0, "", "[] <nil>"},
		{9700, "", "[127.0.0.1:9701 127.0.0.1:9702 127.0.0.1:9703] <nil>"},
		{9503, "", "[127.0.0.1:9504 127.0.0.1:9505 127.0.0.1:9506] <nil>"},
		{0, "127.0.0.1:9090", "[127.0.0.1:9090 127.0.0.1:9091 127.0.0.1:9092] <nil>"},
		{0, ":9090", "[:9090 :9091 :9092] <nil>"},
		{0, "[::1]:9090", "[[::1]:9090 [::1]:9091 [::1]:9092] <nil>"},
		{0, "127.0.0.1:0", "[] <nil>"},
		{0, "9090", "want HOST:PORT"},
		{9700, ":9090", "use one of them"},
		{9502, "", "--http-base 9500: the ports of 3 members overlap"},
		{0, ":9599", "--grpc-base 9600: the ports of 3 members overlap"},
		{65533, "", "the ports 65534 to 65536"},
		{-5, "", "want ports from 1 to 65535"},
	} {
		o := Options{Nodes: 3, HTTPBase: 9500, GRPCBase: 9600, MetricsBase: tc.base}
		if tc.set != "" {
			o.Set = []string{"metrics.bind=" + tc.set}
		}
		addrs, err := o.metricsAddrs()
		if got := fmt.Sprint(addrs, err); !strings.Contains(got, tc.want) {
			t.Errorf("--metrics-base %d, metrics.bind %q: %s, want %s", tc.base, tc.set, got, tc.want)
		}
	}
}
