package api

import (
	"strings"
	"testing"
)

func TestNearest_ClosestFirst(t *testing.T) {
	t.Parallel()
	names := []string{"us-west", "us-east", "ap-south"}
	for in, want := range map[string]string{"us-eas": "us-east", "US-EAST": "us-east,us-west", "apsouth": "ap-south", "zzz": ""} {
		if got := strings.Join(Nearest(in, names), ","); got != want {
			t.Errorf("Nearest(%q) = %s, want %s", in, got, want)
		}
	}
}
