package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// lossyTransport loses two of every ten writes: one before the member gets it, and one after its response. It then calls lost.
type lossyTransport struct {
	http.Transport
	writes atomic.Int64
	lost   func()
}

func (l *lossyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodPost {
		return l.Transport.RoundTrip(r)
	}
	n := l.writes.Add(1) % 10
	if n == 3 {
		l.lost()
		return &http.Response{StatusCode: http.StatusBadGateway, Body: http.NoBody}, r.Body.Close()
	}
	resp, err := l.Transport.RoundTrip(r)
	if n == 8 && err == nil {
		l.lost()
		return nil, errors.Join(errors.New("the connection was lost"), resp.Body.Close())
	}
	return resp, err
}

func TestGoClient_JoinedCallsCountOnce(t *testing.T) {
	testenv.Slow(t)
	const callers, calls = 32, 20
	c := Start(t, Binary(t), Options{Nodes: 3, Args: patient()})
	follower := c.Members[0]
	if follower.Name == c.Leader() {
		follower = c.Members[1]
	}
	// A loss cancels the present calls of half of the callers.
	var cancels [callers / 2]atomic.Pointer[context.CancelFunc]
	lossy := &lossyTransport{lost: func() {
		for i := range cancels {
			if cancel := cancels[i].Load(); cancel != nil {
				(*cancel)()
			}
		}
	}}
	direct := &http.Transport{}
	defer lossy.CloseIdleConnections()
	defer direct.CloseIdleConnections()
	open := func(transport http.RoundTripper, name string) *client.Collection[struct{}] {
		cl, err := client.New(client.Options{Endpoints: []string{follower.HTTP}, Transport: transport})
		if err != nil {
			t.Fatal(err)
		}
		return client.NewCollection[struct{}](cl, name)
	}
	for _, name := range []string{"whole", "parts"} {
		joined, other := open(lossy, name), open(direct, name)
		if _, err := other.Declare(t.Context(), api.Schema{Sharded: name == "parts"}); err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		var repeated atomic.Int64
		for i := range callers {
			running.Go(func() {
				item := fmt.Sprint("item-", i)
				last, err := other.PutItems(t.Context(), []client.Item[struct{}]{{ID: item}})
				if err != nil {
					t.Error(err)
					return
				}
				var want uint64
				for n := range calls {
					signal := []client.Signal{{Item: item, Type: "view"}}
					if n%7 == i%7 {
						signal[0].Type = "sneeze"
					} else if n == i && i%8 == 0 {
						signal[0].Weight = -1
					}
					ctx, cancel := context.WithCancel(t.Context())
					if i < len(cancels) {
						cancels[i].Store(&cancel)
					}
					written, err := joined.AddSignals(ctx, signal)
					cancel()
					if lost, ok := errors.AsType[*client.LostError](err); ok {
						repeated.Add(int64(strings.Count(lost.Key, "joined")))
						written, err = other.AddSignals(t.Context(), signal, client.WithKey(lost.Key))
					}
					refused, _ := errors.AsType[*client.RefusedError](err)
					problem, _ := errors.AsType[*api.Problem](err)
					switch {
					case errors.Is(err, context.Canceled):
					case signal[0].Type == "sneeze" && refused != nil && refused.Refused[0].Code == api.CodeUnknownSignal && refused.Refused[0].Record == 0:
					case signal[0].Weight < 0 && problem != nil && problem.Field == "[0].weight":
					case signal[0] == client.Signal{Item: item, Type: "view"} && err == nil && written.Index > last.Index:
						want, last = want+1, written
					default:
						t.Errorf("%s: %+v returned %+v, %v", name, signal, written, err)
					}
				}
				got, err := other.After(last.Index).Item(t.Context(), item)
				if err != nil || got.Signals["view"].Count != want {
					t.Errorf("%s: %s has %+v, %v; want %d views", name, item, got.Signals, err, want)
				}
			})
		}
		running.Wait()
		if repeated.Load() == 0 {
			t.Errorf("%s: no joined call was lost and repeated", name)
		}
	}
}
