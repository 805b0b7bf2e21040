package client_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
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

// A part of a batch is stored with the error, and a further part when Follow returns.
func TestFollow_StoresTheAcceptedPartOfABatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var asked, stored []string
		const rowWithoutPosition = `{"kind":"item","item":"x"}` + "\n"
		stream := feeder("a", &asked, item("1")+item("2")+rowWithoutPosition+item("3")+resolved("0", "3", 4))
		c := newClient(t, network{"a": func(r *http.Request) (*http.Response, error) {
			switch r.URL.Path {
			case "/healthz":
			case "/feeds/default/checkpoint":
				var p api.Checkpoint
				if err := json.NewDecoder(r.Body).Decode(&p); err != nil {
					return nil, err
				}
				stored = append(stored, p.After+" "+p.Error)
			default:
				return stream(r)
			}
			return answer(200, http.Header{api.HeaderMember: {"a"}}, "{}"), nil
		}}, "a")

		errRefused := errors.New("refused")
		err := c.Follow(t.Context(), client.FeedQuery{Feed: "default", Checkpoint: true}, func(b client.Batch) error {
			b.Accepted(1)
			if err := b.Failing(errRefused); err != nil {
				return err
			}
			b.Accepted(3)
			return errRefused
		})
		const keyCheck = " "
		if want := []string{keyCheck, "h-1-0 refused", "h-2-0 "}; !errors.Is(err, errRefused) || !slices.Equal(stored, want) {
			t.Errorf("%v, stored %q, want %q", err, stored, want)
		}
	})
}
