package members

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestResolve_TellsAnOutageFromAMissingName(t *testing.T) {
	const patience = 20 * time.Second
	for name, c := range map[string]struct {
		failure  *net.DNSError
		lasts    time.Duration
		resolves bool
		took     time.Duration
	}{
		"no such host":   {&net.DNSError{IsNotFound: true}, time.Hour, false, 0},
		"server failure": {&net.DNSError{IsTemporary: true}, time.Hour, false, patience},
		"refusal":        {&net.DNSError{}, time.Hour, false, patience},
		"short outage":   {&net.DNSError{IsTimeout: true}, 5 * time.Second, true, 5 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			lookup := func(context.Context, string) ([]string, error) {
				if time.Since(start) < c.lasts {
					return nil, c.failure
				}
				return []string{"10.0.0.1"}, nil
			}

			err := resolve(t.Context(), lookup, "db-peers", patience)
			if took := time.Since(start); (err == nil) != c.resolves || took != c.took {
				t.Errorf("%s: %v after %v; want an address: %t, after %v", name, err, took, c.resolves, c.took)
			}
		})
	}
}
