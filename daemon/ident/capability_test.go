package ident

import "testing"

// The programs of a release report these bits, so a new capability never joins one of them.
func TestCapabilities_OfReleasesAreFrozen(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		release    string
		have, want Capabilities
	}{
		{"0.1.0", release010, 0x00003f},
		{"0.2.0", release020, 0x003fff},
		{"0.3.0", release030, 0x017fff},
		{"0.4.0", release040, 0x0f7fff},
		{"0.5.0", release050, 0xff7fff},
		{"0.6.0", release060, 0x7ff7fff},
		{"0.7.0", release070, 0xfff7fff},
		{"0.8.0", release080, 0xffff7fff},
	} {
		if tc.have != tc.want || !Supported.Has(tc.want) {
			t.Errorf("%s has %q and this version %q; want %q in both", tc.release, tc.have, Supported, tc.want)
		}
	}
}
