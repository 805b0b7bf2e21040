package httpd

import (
	"io"
	"strings"
	"testing"
)

func TestRangeStart_AcceptsOnlyTheRestOfAFile(t *testing.T) {
	for header, want := range map[string]int64{
		"": 0, "bytes=4-": 4, "bytes=9-": 9, "bytes=10-": 0, "bytes=4-5": 0, "bytes=-4": 0, "bytes=-4-": 0, "bytes=1-,3-": 0, "4": 0,
		"bytes=99999999999999999999-": 0,
	} {
		if got := rangeStart(header, 10); got != want {
			t.Errorf("%q: %d, want %d", header, got, want)
		}
	}
}

func TestSkipper_DropsBytesAcrossWrites(t *testing.T) {
	var got strings.Builder
	w := &skipper{&got, 4}
	for _, text := range []string{"012", "345", "678"} {
		if n, err := io.WriteString(w, text); n != len(text) || err != nil {
			t.Errorf("%s: %d, %v", text, n, err)
		}
	}
	if got.String() != "45678" {
		t.Errorf("wrote %q", got.String())
	}
}
