package client_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestFollow_ContinuesAtTheCheckpointAfterARewind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		errEnough := errors.New("enough")
		var asked, got []string
		end := `{"id":"h-0","kind":"end","problem":{"code":"rewound","status":409}}` + "\n"
		c := newClient(t, network{"a": feeder("a", &asked, item("1")+resolved("0", "1", 1)+end, item("1")+resolved("0", "1", 1))}, "a")
		err := c.Follow(t.Context(), client.FeedQuery{Feed: api.DefaultFeed}, func(b client.Batch) error {
			got = append(got, fmt.Sprint(b.After, " ", b.Rewound))
			if len(got) == 2 {
				return errEnough
			}
			return nil
		})
		if !errors.Is(err, errEnough) || !slices.Equal(got, []string{"h-0 false", "h-0 true"}) || !slices.Equal(asked, []string{"a ", "a "}) {
			t.Errorf("%v: batches %q, requests %q; want the batch twice, each from the checkpoint", err, got, asked)
		}
	})
}
