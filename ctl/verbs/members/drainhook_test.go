package members

import (
	"context"
	"net"
	"os"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestShutdownHook_GivesUpOnlyIfTheNameDoesNotExist(t *testing.T) {
	for name, c := range map[string]struct {
		lookupError error
		givesUp     bool
	}{
		"the name resolves":       {nil, false},
		"the name is gone":        {&net.DNSError{IsNotFound: true}, true},
		"the name server is down": {&net.DNSError{IsTimeout: true}, false},
	} {
		lookup := func(context.Context, string) ([]string, error) { return nil, c.lookupError }
		hook := shutdownHook{isEnabled: true, ifResolves: "tidal-peers", lookup: lookup}

		err := hook.reasonToGiveUp(t.Context(), "db1", api.Outlook{Writers: []string{"db1"}}, true)
		if givesUp := err != nil; givesUp != c.givesUp {
			t.Errorf("%s: got %v, want to give up: %t", name, err, c.givesUp)
		}
	}
}

func TestShutdownHook_DefaultsToTheHostName(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}

	hook := shutdownHook{isEnabled: true}
	if member, err := hook.member(nil); member != host || err != nil {
		t.Errorf("without a name: got %q, %v; want %q", member, err, host)
	}
	if member, err := hook.member([]string{"db1"}); member != "db1" || err != nil {
		t.Errorf("with a name: got %q, %v; want db1", member, err)
	}
}
