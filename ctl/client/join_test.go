package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

const roundTrip = 10 * time.Millisecond

// store is a mock cluster that treats arrays and their keys as members do. It has the collection films with the signal view.
type store struct {
	// fate decides what becomes of request n, from 0. apply processes the request. Nil means that it does so after roundTrip.
	fate func(n int, r *http.Request, apply reply) (*http.Response, error)

	mu       sync.Mutex
	requests []sentRequest
	index    uint64
	applied  map[string][]uint64 // the indexes at which a record was applied, by item
	receipts map[string]receipt
}

type sentRequest struct {
	path, key, body string
	records         []api.Signal
}

type receipt struct {
	request, response string
	index             uint64
}

func (s *store) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet {
		if r.URL.Path != "/collections/films" {
			return failing(api.CodeUnknownCollection, "")(r)
		}
		return answer(200, http.Header{api.HeaderMember: {"m"}}, `{"signals":{"view":{"weight":1}}}`), nil
	}
	body, _ := io.ReadAll(r.Body)
	sent := sentRequest{path: r.URL.Path, key: r.Header.Get("Idempotency-Key"), body: string(body)}
	if err := json.Unmarshal(body, &sent.records); err != nil {
		panic(err)
	}
	s.mu.Lock()
	n := len(s.requests)
	s.requests = append(s.requests, sent)
	s.mu.Unlock()
	apply := func(r *http.Request) (*http.Response, error) { return s.apply(r, sent) }
	return connected(func(r *http.Request) (*http.Response, error) {
		if s.fate != nil {
			return s.fate(n, r, apply)
		}
		return after(roundTrip, apply)(r)
	})(r)
}

func after(d time.Duration, next reply) reply {
	return func(r *http.Request) (*http.Response, error) {
		if err := client.Sleep(r.Context(), d); err != nil {
			return nil, err
		}
		return next(r)
	}
}

// unanswered processes a request and loses the response.
func unanswered(apply reply) reply {
	return func(r *http.Request) (*http.Response, error) {
		_, _ = apply(r)
		return nil, io.ErrUnexpectedEOF
	}
}

func (s *store) apply(r *http.Request, sent sentRequest) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(sent.body) > api.MaxBodyBytes {
		return failing(api.CodeTooLarge, "")(r)
	}
	if slices.ContainsFunc(sent.records, func(s api.Signal) bool { return s.Weight != nil && *s.Weight < 0 }) {
		return failing(api.CodeBadRequest, "")(r)
	}
	s.index++
	first, used := s.receipts[sent.key]
	if used && first.request != sent.body {
		resp, err := failing(api.CodeKeyMismatch, "")(r)
		resp.Header.Set(api.HeaderIndex, fmt.Sprint(s.index))
		return resp, err
	}
	if !used {
		var refused []api.Refusal
		for i, record := range sent.records {
			switch {
			case record.Collection != "films":
				refused = append(refused, api.Refusal{Record: i, Code: api.CodeUnknownCollection})
			case record.Signal != "view" && sent.path == "/signals":
				refused = append(refused, api.Refusal{Record: i, Code: api.CodeUnknownSignal})
			case record.Key == "" || len(s.applied[record.Item]) == 0:
				s.applied[record.Item] = append(s.applied[record.Item], s.index)
			}
		}
		response, _ := json.Marshal(api.Written{Accepted: new(len(sent.records) - len(refused)), Refused: refused})
		first = receipt{sent.body, string(response), s.index}
		if sent.key != "" {
			s.receipts[sent.key] = first
		}
	}
	return answer(200, http.Header{api.HeaderMember: {"m"}, api.HeaderIndex: {fmt.Sprint(first.index)}}, first.response), nil
}

func newStore() *store {
	return &store{applied: map[string][]uint64{}, receipts: map[string]receipt{}}
}

// client returns a new client of s, as another process would have it.
func (s *store) client(t *testing.T, o client.Options) *client.Client {
	t.Helper()
	o.Endpoints, o.Transport = []string{"http://a", "http://b"}, s
	c, err := client.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (s *store) films(t *testing.T) *client.Collection[film] {
	t.Helper()
	return client.NewCollection[film](s.client(t, client.Options{}), "films")
}

// sizes returns the number of records of each request so far.
func (s *store) sizes() (sizes []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.requests {
		sizes = append(sizes, len(r.records))
	}
	return sizes
}

func (s *store) wantSizes(t *testing.T, want ...int) {
	t.Helper()
	if got := s.sizes(); !slices.Equal(got, want) {
		t.Errorf("the requests had %v records, want %v", got, want)
	}
}

type result struct {
	client.Written
	err error
}

// begin starts a call and returns when it is blocked.
func begin(ctx context.Context, c *client.Collection[film], s client.Signal, opts ...client.WriteOption) <-chan result {
	done := make(chan result, 1)
	go func() {
		written, err := c.AddSignals(ctx, []client.Signal{s}, opts...)
		done <- result{written, err}
	}()
	synctest.Wait()
	return done
}

func viewOf(item string) client.Signal { return client.Signal{Item: item, Type: "view"} }

// occupy starts two calls, so that the next ones are joined.
func occupy(t *testing.T, c *client.Collection[film], opts ...client.WriteOption) {
	begin(t.Context(), c, viewOf("first"), opts...)
	begin(t.Context(), c, viewOf("second"), opts...)
}

// pass lets d pass on the clock of the bubble.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func refusedWith(err error, code api.Code) bool {
	e, ok := errors.AsType[*client.RefusedError](err)
	return ok && e.Accepted == 0 && len(e.Refused) == 1 && e.Refused[0].Record == 0 && e.Refused[0].Code == code
}

func isLost(err error) bool {
	_, lost := errors.AsType[*client.LostError](err)
	return lost
}

func TestJoin_ALoneCallWaitsForNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		films := s.films(t)
		for i := range 5 {
			done := begin(t.Context(), films, viewOf("alien"))
			if len(s.sizes()) != i+1 {
				t.Fatalf("call %d was not sent at once", i)
			}
			<-done
			if r := s.requests[i]; r.body != `[{"item":"alien","signal":"view","collection":"films"}]` || len(r.key) != len(client.NewOperationID()) {
				t.Errorf("call %d was sent as %+v", i, r)
			}
		}
	})
}

func TestJoin_JoinsOnlyCallsOfOneKind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, ctx := newStore(), t.Context()
		c := s.client(t, client.Options{})
		films, songs := client.NewCollection[film](c, "films"), client.NewCollection[film](c, "songs")
		for i := range 5 {
			begin(ctx, films.After(uint64(i)), viewOf("keyed"))
			begin(ctx, films, viewOf("unkeyed"), client.WithoutKey())
			begin(ctx, films, viewOf("chosen"), client.WithKey(fmt.Sprint("key-", i)))
			begin(ctx, songs, viewOf("song"))
			go func() { _, _ = films.Hide(ctx, "ada", "hidden") }()
		}
		pass(time.Second)
		sizes := map[string][]int{}
		for _, r := range s.requests {
			item := r.records[0].Item
			sizes[item] = append(sizes[item], len(r.records))
			if strings.Count(r.body, `"`+item+`"`) != len(r.records) || (r.key == "") != (item == "unkeyed") || strings.HasPrefix(r.key, "key-") != (item == "chosen") {
				t.Errorf("request %+v", r)
			}
		}
		if got, want := fmt.Sprint(sizes), "map[chosen:[1 1 1 1 1] hidden:[1 1 3] keyed:[1 1 3] song:[1 1 3] unkeyed:[1 1 3]]"; got != want {
			t.Errorf("the sizes of the requests are %s, want %s", got, want)
		}
	})
}

func TestJoin_CanBeDisabled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		films := client.NewCollection[film](s.client(t, client.Options{DisableJoining: true}), "films")
		occupy(t, films)
		occupy(t, films)
		s.wantSizes(t, 1, 1, 1, 1)
	})
}

func TestJoin_SendsAFullArrayAtOnceAndWithinTheLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, id := newStore(), strings.Repeat("\x01", api.MaxIDBytes)
		c := client.NewCollection[film](s.client(t, client.Options{}), id)
		for range 2 + 128 + 5 {
			begin(t.Context(), c, client.Signal{Item: id, Type: id, User: id, Key: id, Weight: 1.0 / 300, Time: time.Unix(1, 1)})
		}
		s.wantSizes(t, 1, 1, 128)
		pass(time.Second)
		s.wantSizes(t, 1, 1, 128, 5) // an array that is too large would be followed by its calls
	})
}

func TestJoin_SilentRequestsDoNotHoldUpOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.fate = func(n int, r *http.Request, apply reply) (*http.Response, error) {
			if n < 2 {
				return hung(r)
			}
			return apply(r)
		}
		films := s.films(t)
		occupy(t, films, client.WithoutKey())
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if r := <-begin(ctx, films, viewOf("alien"), client.WithoutKey()); r.err != nil {
			t.Error(r.err)
		}
	})
}

func TestJoin_ACancelledCallLeavesTheOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		films := s.films(t)
		occupy(t, films)
		early, cancelEarly := context.WithCancel(t.Context())
		late, cancelLate := context.WithCancel(t.Context())
		unsent, sent, other := begin(early, films, viewOf("unsent")), begin(late, films, viewOf("sent")), begin(t.Context(), films, viewOf("other"))
		cancelEarly()
		if r := <-unsent; !errors.Is(r.err, context.Canceled) || isLost(r.err) {
			t.Errorf("before it was sent: %v", r.err)
		}
		s.wantSizes(t, 1, 1)
		pass(roundTrip)
		cancelLate()
		if r := <-sent; !errors.Is(r.err, context.Canceled) || !isLost(r.err) || len(other) > 0 {
			t.Errorf("after it was sent: %v; the other call has ended: %t", r.err, len(other) > 0)
		}
		if r := <-other; r.err != nil || len(s.applied["unsent"]) > 0 {
			t.Errorf("the other call: %v; applied: %v", r.err, s.applied)
		}
		s.wantSizes(t, 1, 1, 2)
	})
}

func TestJoin_TheLastCallThatGivesUpCancelsTheRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		films := s.films(t)
		occupy(t, films)
		ctx, cancel := context.WithTimeout(t.Context(), roundTrip*3/2)
		defer cancel()
		begin(ctx, films, viewOf("alien"))
		begin(ctx, films, viewOf("alien"))
		pass(time.Minute)
		s.wantSizes(t, 1, 1, 2)
		if len(s.applied["alien"]) > 0 {
			t.Error("the request went on without a caller")
		}
	})
}

// TestJoin_KeepsTheResultOfEachCall runs calls against a cluster that fails in every way, and compares their results with what
// the cluster has applied. Lost calls are repeated with their keys by another client.
func TestJoin_KeepsTheResultOfEachCall(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	var joined, repeated int
	for seed := range uint64(150) {
		synctest.Test(t, func(t *testing.T) {
			s, random := newStore(), rand.New(rand.NewPCG(seed, 0))
			var delayed, calls sync.WaitGroup
			s.fate = func(n int, r *http.Request, apply reply) (*http.Response, error) {
				random := rand.New(rand.NewPCG(seed, uint64(n)+1))
				delay := time.Duration(random.Int64N(int64(2 * roundTrip)))
				noLeader := failing(api.CodeNoLeader, "")
				switch random.IntN(14) {
				case 0:
					return after(delay, unanswered(apply))(r)
				case 1:
					return after(delay, failing(api.CodeOutcomeUnknown, ""))(r)
				case 2: // the request is applied long after the client has given it up
					delayed.Go(func() {
						<-time.After(20 * delay)
						_, _ = apply(r)
					})
					return hung(r)
				case 3:
					return after(delay, noLeader)(r)
				case 4:
					return after(delay, failing(api.CodeOverloaded, "1"))(r)
				case 5: // net/http repeats a request with a key by itself if a used connection breaks
					if r.Header.Get("Idempotency-Key") != "" {
						_, _ = apply(r)
						return connected(after(delay, noLeader))(r)
					}
				}
				resp, err := apply(r)
				return after(delay, func(*http.Request) (*http.Response, error) { return resp, err })(r)
			}
			films, elsewhere := s.films(t), s.films(t)
			signals, results := make([]client.Signal, 60), make([]result, 60)
			keyless := make([]bool, len(signals))
			for i := range signals {
				signal := viewOf(fmt.Sprint("item-", i))
				var opts []client.WriteOption
				switch random.IntN(24) {
				case 0, 1, 2:
					signal.Type = "sneeze"
				case 3:
					signal.Weight = -1
				case 4, 5:
					signal.Key = signal.Item
				case 6, 7, 8, 9, 10:
					opts, keyless[i] = append(opts, client.WithoutKey()), true
				}
				signals[i] = signal
				start, limit := time.Duration(random.Int64N(int64(5*roundTrip))), time.Hour
				if random.IntN(3) == 0 {
					limit = time.Duration(random.Int64N(int64(4 * roundTrip)))
				}
				calls.Go(func() {
					<-time.After(start)
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					defer cancel()
					r := &results[i]
					r.Written, r.err = films.AddSignals(ctx, signals[i:i+1], opts...)
					if deadline, _ := ctx.Deadline(); time.Now().After(deadline) {
						t.Errorf("seed %d: call %d returned after its deadline", seed, i)
					}
					if lost, ok := errors.AsType[*client.LostError](r.err); ok && !keyless[i] {
						for range 2 {
							ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
							r.Written, r.err = elsewhere.AddSignals(ctx, signals[i:i+1], client.WithKey(lost.Key))
							cancel()
						}
					}
				})
			}
			calls.Wait()
			delayed.Wait()
			for i, r := range results {
				applied, signal := s.applied[signals[i].Item], signals[i]
				var ok bool
				switch {
				case isLost(r.err) && keyless[i]:
					ok = len(applied) <= 1
				case errors.Is(r.err, context.DeadlineExceeded) || client.HasCode(r.err, api.CodeOverloaded):
					ok = !isLost(r.err) && len(applied) == 0
				case signal.Weight < 0:
					ok = client.HasCode(r.err, api.CodeBadRequest)
				case signal.Type != "view":
					ok = refusedWith(r.err, api.CodeUnknownSignal) && r.Index > 0
				default:
					ok = r.err == nil && len(applied) == 1 && r.Index >= applied[0]
				}
				if !ok {
					t.Errorf("seed %d: %+v returned %d, %v, and was applied at %v", seed, signal, r.Index, r.err, applied)
				}
			}
			for _, r := range s.requests {
				joined += min(len(r.records)-1, 1)
				repeated += strings.Count(r.key, "joined")
			}
		})
	}
	if joined == 0 || repeated == 0 {
		t.Errorf("%d requests were joined and %d repeated a joined call; the test needs both", joined, repeated)
	}
}
