package reach

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestRace_ClosesAConnectionThatComesSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		early, _ := net.Pipe()
		late, farEnd := net.Pipe()

		conn, winner, _ := Race(t.Context(), []string{"late", "early"}, func(_ context.Context, address string) (net.Conn, error) {
			if address == "early" {
				return early, nil
			}
			time.Sleep(time.Second)
			return late, nil
		})
		if conn != early || winner != 1 {
			t.Errorf("address %d has won, want 1", winner)
		}
		if _, err := farEnd.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the other connection is not closed: %v", err)
		}
	})
}
