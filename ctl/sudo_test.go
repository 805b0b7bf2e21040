package ctl

import "testing"

func TestWithSudo(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"Then: tidalctl -c prod status":            "Then: sudo tidalctl -c prod status",
		"sudo tidalctl -c prod join":               "sudo tidalctl -c prod join",
		"NO_PROXY=db1,db2 tidalctl -c prod status": "sudo NO_PROXY=db1,db2 tidalctl -c prod status",
		"tidalctl explain removed":                 "tidalctl explain removed",
	} {
		if got := withSudo(line, "tidalctl -c prod"); got != want {
			t.Errorf("%q has become %q, want %q", line, got, want)
		}
	}
}
