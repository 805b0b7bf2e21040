package ident

import (
	"strings"
	"testing"
)

// What the programs of two releases report.
const (
	reportedBy070 Capabilities = 0x0fff7fff
	reportedBy080 Capabilities = 0xffff7fff
)

func TestRequired_IsWhatTheLastReleaseReports(t *testing.T) {
	t.Parallel()
	if Required != reportedBy080 {
		t.Errorf("members must support %q, but 0.8.0 reports %q", Required, reportedBy080)
	}
}

func TestCheckPeer_RefusesOnlyOlderReleases(t *testing.T) {
	t.Parallel()
	for _, c := range []Capabilities{reportedBy080, Supported | CapHold, Supported | 1<<63} {
		if err := CheckPeer("db2", "dev", c); err != nil {
			t.Errorf("a peer with %q is refused: %v", c, err)
		}
	}

	for _, c := range []Capabilities{0, CapBase, reportedBy070} {
		err := CheckPeer("db2", "0.7.0", c)
		if err == nil || !strings.Contains(err.Error(), "db2 runs 0.7.0, and only 0.8.0 or later") {
			t.Errorf("a peer with %q: %v, want a refusal that names both versions", c, err)
		}
	}
}

func TestParseCapabilities_IgnoresUnknownNames(t *testing.T) {
	t.Parallel()
	if got := ParseCapabilities((Supported | 1<<63).Names()); got != Supported {
		t.Errorf("got %q, want %q", got, Supported)
	}
}
