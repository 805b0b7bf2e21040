package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// The reader of a change feed gets each change once and in order, also if the member that it reads from is killed, and
// then the leader.
func TestCluster_FeedOutlivesItsMember(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{})
	healthy(c)
	leader := c.Leader()
	var others []string
	for _, m := range c.Members {
		if m.Name != leader {
			others = append(others, m.Name)
		}
	}
	reader, err := client.New(client.Options{Endpoints: []string{c.Member(others[0]).HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	const changes = 90
	var want []string
	write := func(n int) {
		for range n {
			id := fmt.Sprintf("i%d", len(want))
			want = append(want, id)
			c.Until("write "+id, func() error { // the same item again is another change, so it has a key
				_, err := c.Do("POST", c.Member(others[1]), "/signals", api.Signal{Item: id, Signal: "view", Key: id}, nil)
				return err
			})
		}
	}
	write(changes / 3)

	errEnough := errors.New("enough")
	var got []string
	more := make(chan int, changes)
	ctx, cancel := context.WithTimeout(t.Context(), Budget())
	defer cancel()
	done := make(chan error)
	go func() {
		done <- reader.Follow(ctx, client.FeedQuery{Feed: api.DefaultFeed}, func(b client.Batch) error {
			for _, x := range b.Changes {
				got = append(got, x.Item)
				more <- len(got)
			}
			if len(got) >= changes {
				return errEnough
			}
			return nil
		})
	}()
	for _, name := range []string{others[0], leader} {
		for seen := 0; seen < len(want); { // the reader is connected, and up to date
			select {
			case seen = <-more:
			case err := <-done:
				t.Fatalf("the feed ended: %v", err)
			}
		}
		c.Signal(name, syscall.SIGKILL)
		write(changes / 3)
	}
	if err := <-done; !errors.Is(err, errEnough) {
		t.Fatalf("the feed ended: %v", err)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %d changes %v, want %d", len(got), got, len(want))
	}
}
