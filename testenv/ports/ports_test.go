package ports

import (
	"net"
	"testing"
)

// Without the lock, 150 random blocks would nearly always contain one twice.
func TestAddr_IsGivenOutOnce(t *testing.T) {
	seen := map[string]bool{}
	for range 150 {
		addr := Addr(t)
		if seen[addr] {
			t.Fatalf("%s was reserved twice", addr)
		}
		seen[addr] = true
	}
}

func TestUnused_NoticesAListener(t *testing.T) {
	base := Reserve(t, 3)
	l, err := net.Listen("tcp", loopback(base+3))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if two, three := unused(base+1, 2), unused(base+1, 3); !two || three {
		t.Errorf("with a listener on the third port, two ports are unused: %t, and three: %t", two, three)
	}
}
