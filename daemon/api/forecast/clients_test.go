package forecast

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestClientChecks(t *testing.T) {
	type tests = []api.AddressTest
	works := func(advertiser, responder string) api.AddressTest {
		return api.AddressTest{Endpoint: true, AdvertisedBy: advertiser, Responder: responder}
	}
	fails := func(advertiser string) api.AddressTest {
		return api.AddressTest{Endpoint: true, AdvertisedBy: advertiser, Error: "timeout"}
	}
	unused := func(test api.AddressTest) api.AddressTest {
		test.Endpoint = false
		return test
	}

	for name, c := range map[string]struct {
		addresses tests
		down      string
		unfit     string
		want      string
	}{
		"not tested":                  {want: "passes"},
		"all respond":                 {addresses: tests{works("a", "a"), works("b", "b"), works("c", "c")}, want: "passes"},
		"two closed ports":            {addresses: tests{works("a", "a"), fails("b"), fails("c")}, want: "refuses"},
		"one closed port":             {addresses: tests{works("a", "a"), works("b", "b"), fails("c")}, want: "warns"},
		"its own port is closed":      {addresses: tests{fails("a"), works("b", "b"), works("c", "c")}, want: "passes"},
		"two members moved":           {addresses: tests{works("a", "a"), fails(""), fails(""), unused(works("b", "b")), unused(works("c", "c"))}, want: "refuses"},
		"a gateway":                   {addresses: tests{works("", "a"), unused(fails("a")), unused(fails("b")), unused(fails("c"))}, want: "passes"},
		"a gateway, a stale endpoint": {addresses: tests{works("", "a"), fails("")}, want: "warns"},
		"a network policy":            {addresses: tests{works("a", "a"), unused(fails("b")), unused(fails("c"))}, want: "warns"},
		"a stopped member":            {addresses: tests{works("a", "a"), works("b", "b"), fails("c")}, down: "c", want: "passes"},
		"a stranded member responds":  {addresses: tests{works("a", "a"), fails("b"), works("c", "c")}, down: "c", want: "refuses"},
		"an unfit member responds":    {addresses: tests{works("a", "a"), fails("b"), works("c", "c")}, unfit: "c", want: "refuses"},
		"a gateway, an unfit member":  {addresses: tests{works("", "a"), fails("c")}, unfit: "c", want: "warns"},
		"it is unfit itself":          {addresses: tests{works("a", "a"), fails("b"), works("c", "c")}, unfit: "a", want: "warns"},
		"a stopped member's alias":    {addresses: tests{works("", "a"), works("", "b"), fails(""), unused(fails("c"))}, down: "c", want: "passes"},
	} {
		p := Picture{Leader: "b", Addresses: c.addresses}
		for _, member := range []string{"a", "b", "c"} {
			m := Sound(member, true)
			m.Runs = member != c.down
			m.Serves = m.Runs && member != c.unfit
			p.Members = append(p.Members, m)
		}

		got := "passes"
		checks := Of(p, Drain("a")).Checks()
		for _, check := range checks {
			if check.Code == api.CheckClients {
				got = map[bool]string{true: "warns", false: "refuses"}[check.OK]
			}
		}
		if got != c.want {
			t.Errorf("%s: the check %s, want that it %s: %+v", name, got, c.want, checks)
		}
	}
}
