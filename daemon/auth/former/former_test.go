package former

import (
	"errors"
	"strings"
	"testing"
	"time"
)

const (
	replaced  = "0123456789abcdef-old"
	successor = "0123456789abcdef-new"

	// stored is a line that a key file may still have, so it must stay readable.
	stored = "#former-secret until=2027-01-04T08:30:00Z VQ8dI74V9hr15HcLCcMQkdjORq8clnJavly94uDifoV2yBqe_DCswxHoeTCAVL3OZmiacyPtF-g"
)

var rotated = time.Date(2027, 1, 2, 9, 30, 0, 5, time.FixedZone("", 3600))

func TestSecret_OpensOnlyWithItsSuccessor(t *testing.T) {
	t.Parallel()
	for _, line := range []string{stored, " " + stored + "\r\n", Seal(replaced, successor, rotated).Line()} {
		s, err := Parse(line)
		if err != nil || !IsLine(line) || strings.Contains(line, replaced) {
			t.Fatalf("%s: %v", line, err)
		}
		if want := time.Date(2027, 1, 4, 8, 30, 0, 0, time.UTC); !s.Until.Equal(want) || s.Successor != IDOf(successor) {
			t.Errorf("%s is read as %+v", line, s)
		}

		if got, ok := s.Open(successor); !ok || got != replaced {
			t.Errorf("%s has the secret %q: %v", line, got, ok)
		}
		if got, ok := s.Open(replaced); ok || s.Successor == IDOf(replaced) {
			t.Errorf("%s opens with another secret: %q", line, got)
		}
	}
}

func TestSecret_ThatWasCutOffDoesNotOpen(t *testing.T) {
	t.Parallel()
	for end := len(marker); end < len(stored); end++ {
		s, err := Parse(stored[:end])
		if _, ok := s.Open(successor); ok || err != nil && !errors.Is(err, ErrForm) {
			t.Errorf("%s opens, or has the error %v", stored[:end], err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(stored)
	f.Add("#former-secret until=tomorrow AAAA")
	f.Fuzz(func(t *testing.T, line string) {
		s, err := Parse(line)
		if err != nil {
			return
		}
		if secret, ok := s.Open(successor); ok && secret != replaced {
			t.Errorf("%s has the secret %q", line, secret)
		}
		if !IsLine(line) {
			t.Errorf("%s is read, although it is no such line", line)
		}
	})
}
