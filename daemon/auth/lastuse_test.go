package auth_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

func TestDescribe_SaysWhichSecretOfAKeyWasUsed(t *testing.T) {
	old, next := strings.Repeat("0123", 16), strings.Repeat("4567", 16)
	path := filepath.Join(t.TempDir(), "api.keys")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	synctest.Test(t, func(t *testing.T) {
		write("shop search " + old + "\nshop+next search " + next)
		reloader := auth.NewReloader(nil, prometheus.NewRegistry())
		keys, err := reloader.Keys(path, "")
		if err != nil {
			t.Fatal(err)
		}
		idle := func(line int) time.Duration {
			if ms := auth.Describe(nil, nil, keys).APIKeys[line].IdleMS; ms != nil {
				return time.Duration(*ms) * time.Millisecond
			}
			return -1
		}

		keys.Find(old)
		time.Sleep(time.Minute)
		if idle(0) != time.Minute || idle(1) != -1 {
			t.Errorf("after a request with the old secret: %s and %s", idle(0), idle(1))
		}

		token, err := client.ScopedToken("shop", next, api.Scope{Collections: []string{"films"}}, time.Now().Add(time.Hour))
		if err == nil {
			_, _, err = keys.Verify(token)
		}
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)

		write("shop search " + next + "\nshop+old search " + old)
		reloader.Check()
		if idle(0) != time.Second || idle(1) != time.Minute+time.Second {
			t.Errorf("after a token of the new secret and a change of the file: %s and %s", idle(0), idle(1))
		}
	})
}
