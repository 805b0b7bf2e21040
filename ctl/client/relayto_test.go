package client

import (
	"net/url"
	"testing"
)

// A backup follower keeps the route that it last read from as an endpoint, and members do not relay twice.
func TestRelayTo_ReplacesAnEarlierRelay(t *testing.T) {
	t.Parallel()
	for _, endpoint := range []string{"https://db1:9500", "https://proxy/tidal"} {
		base, err := url.Parse(endpoint)
		if err != nil {
			t.Fatal(err)
		}

		got := relayTo(relayTo(base, "eu/west"), "db3").String()
		if want := relayTo(base, "db3").String(); got != want {
			t.Errorf("the route is %s, want %s", got, want)
		}
	}
}
