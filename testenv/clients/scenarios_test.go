//go:build soak && linux

package clients

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
)

// severalBatches is a number of signals that needs two requests.
const severalBatches = api.MaxRecords + 100

// each plays a scenario with all clients at once. Each has a collection of its own, and a task that writes to it.
func (b bed) each(t *testing.T, s site, schema api.Schema, scenario func(t *testing.T, d driver, shop *collection, k task)) {
	var running sync.WaitGroup
	for _, d := range b.drivers() {
		running.Go(func() {
			t.Run(d.name, func(t *testing.T) {
				shop, k := s.prepare(t, t.Name(), schema)
				scenario(t, d, shop, k)
			})
		})
	}
	running.Wait()
}

// wantOnce runs a task, and checks that the client and the cluster have counted each of its signals once.
func wantOnce(t *testing.T, d driver, shop *collection, k task) {
	t.Helper()
	if r := d.run(t, k); r.Error != "" || r.Accepted != k.Signals || r.Read != k.Signals {
		t.Errorf("got %+v, want %d signals accepted and read", r, k.Signals)
	}
	wantViews(t, shop, "i0", k.Signals)
}

func wantError(t *testing.T, r report, name, effect string) {
	t.Helper()
	if r.Error != name || r.Effect != effect {
		t.Errorf("got %+v, want a %s with the effect %s", r, name, effect)
	}
}

// The first endpoint is dead. The second passes each write on, and once loses the response, and once replaces it with a page.
func (b bed) lostResponses(t *testing.T) {
	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		lossy := b.plain.proxy(t, 0, "/signals", func(n int, w http.ResponseWriter, forward forwarder) {
			response := forward()
			switch n {
			case 1:
				hangUp()
			case 3:
				http.Error(w, "<html><h1>502 Bad Gateway</h1></html>", http.StatusBadGateway)
			default:
				response.sendTo(w)
			}
		})
		k.Endpoints, k.Signals = []string{deadEndpoint(t), lossy}, severalBatches
		wantOnce(t, d, shop, k)
	})
}

// The response is lost, and the retry is refused, as after the revocation of a key. Another process repeats the write.
func (b bed) unknownOutcome(t *testing.T) {
	b.each(t, b.secure, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		first := k
		first.Endpoints = []string{b.secure.proxy(t, 0, "/signals", func(n int, w http.ResponseWriter, forward forwarder) {
			if n == 1 {
				forward()
				hangUp()
			}
			forward(func(r *http.Request) { r.Header.Del("Authorization") }).sendTo(w)
		})}
		r := d.run(t, first)
		wantError(t, r, "LostError", "unknown")

		k.IdempotencyKey = r.IdempotencyKey
		wantOnce(t, d, shop, k)
	})
}

func (b bed) refusedRecord(t *testing.T) {
	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		k.Signals, k.Misspelled = severalBatches, api.MaxRecords+7
		r := d.run(t, k)
		wantError(t, r, "RefusedError", "partial")
		if r.Accepted != k.Signals-1 || !slices.Equal(r.Refused, []int{k.Misspelled}) {
			t.Errorf("got %+v, want only the record %d refused", r, k.Misspelled)
		}
		wantViews(t, shop, "i0", k.Signals-1)
	})
}

// A member is rarely behind at the moment of a read, so the scenario also checks that the read asks for the write.
func (b bed) ownWrites(t *testing.T) {
	b.each(t, b.plain, api.Schema{Sharded: true}, func(t *testing.T, d driver, shop *collection, k task) {
		var written, asked atomic.Uint64
		writes := b.plain.proxy(t, 0, "/signals", func(_ int, w http.ResponseWriter, forward forwarder) {
			response := forward()
			if response.Code == http.StatusOK {
				written.Store(number(response.Header().Get(api.HeaderIndex)))
			}
			response.sendTo(w)
		})
		reads := site{endpoints: []string{writes}}.proxy(t, 0, "/items/i0", func(n int, w http.ResponseWriter, forward forwarder) {
			forward(func(r *http.Request) {
				if n == 1 {
					asked.Store(number(r.URL.Query().Get("min_index")))
				}
			}).sendTo(w)
		})

		k.Endpoints = []string{reads}
		wantOnce(t, d, shop, k)
		if asked.Load() == 0 || asked.Load() != written.Load() {
			t.Errorf("the read has min_index=%d, want %d", asked.Load(), written.Load())
		}
	})
}

// number returns 0 unless text is a number.
func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// The first stream has a whole batch, and breaks in the middle of a line of the second one. Its endpoint then stays down. Later,
// another process continues at the saved position.
func (b bed) changeFeed(t *testing.T) {
	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		var last api.Change
		must(t, json.Unmarshal(lastLine(t, b.plain.endpoints[0]+"/feeds/default/events?limit=1&kind=delete"), &last))
		view := func(first, end int) (users []string) {
			signals := signalsOf(k, first, end)
			_, err := shop.AddSignals(patient(t), signals)
			must(t, err)
			for _, signal := range signals {
				users = append(users, signal.User)
			}
			return users
		}
		want := view(0, 30)

		var broke atomic.Bool
		breaking := b.plain.proxy(t, 0, "/feeds/default/events", func(n int, w http.ResponseWriter, forward forwarder) {
			if n == 1 {
				response := forward(func(r *http.Request) {
					query := r.URL.Query()
					query.Del("follow")
					query.Set("limit", "10")
					r.URL.RawQuery = query.Encode()
				})
				response.Header().Del("Content-Length")
				response.Body.WriteString(`{"id":"x","kind":"signal","user":"unresolved"}` + "\n" + `{"id":"y","ki`)
				response.sendTo(w)
				broke.Store(http.NewResponseController(w).Flush() == nil)
			}
			hangUp()
		})
		follow := task{Do: "follow", Endpoints: []string{breaking, b.plain.endpoints[1]}, Collection: k.Collection, After: last.ID, Signals: 30}
		r := d.run(t, follow)
		if !slices.Equal(r.Users, want) || !broke.Load() {
			t.Fatalf("got %+v, want the signals of %q from a stream that breaks", r, want)
		}

		want = view(30, 35)
		follow.Endpoints, follow.After, follow.Signals = b.plain.endpoints[2:], r.Position, len(want)
		if r := d.run(t, follow); !slices.Equal(r.Users, want) {
			t.Errorf("after the saved position, got %+v, want the signals of %q", r, want)
		}
	})
}

func lastLine(t *testing.T, url string) []byte {
	t.Helper()
	response, err := http.Get(url)
	must(t, err)
	defer func() { _ = response.Body.Close() }()

	var body bytes.Buffer
	_, err = body.ReadFrom(response.Body)
	must(t, err)
	lines := bytes.Split(bytes.TrimSpace(body.Bytes()), []byte("\n"))
	return lines[len(lines)-1]
}

// The proxy uses up the rate of a key, and gives the client the member's own 429 for that key.
func (b bed) tooManyRequests(t *testing.T) {
	b.each(t, b.secure, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		useLimitedKey := func(r *http.Request) {
			r.Header.Set("Authorization", "Bearer "+limitedKey)
			r.URL.RawQuery = "invalid" // so that a request within the rate writes nothing
		}
		var earliest atomic.Pointer[time.Time]
		k.Endpoints = []string{b.secure.proxy(t, 0, "/signals", func(n int, w http.ResponseWriter, forward forwarder) {
			if n > 1 {
				if at := earliest.Load(); at != nil && time.Now().Before(*at) {
					t.Errorf("the retry came %s before the time that the member had asked for", time.Until(*at))
				}
				forward().sendTo(w)
				return
			}

			for range 1000 {
				var problem api.Problem
				response := forward(useLimitedKey)
				if response.Code == http.StatusTooManyRequests && json.Unmarshal(response.Body.Bytes(), &problem) == nil {
					earliest.Store(new(time.Now().Add(time.Duration(problem.RetryAfterMS) * time.Millisecond)))
					response.sendTo(w)
					return
				}
			}
			t.Error("the member has not responded with 429")
		})}
		wantOnce(t, d, shop, k)
	})
}

func (b bed) privateAuthority(t *testing.T) {
	b.each(t, b.secure, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		// This task only reads. If the handshake of a write is slow, fetch cannot say that nothing was sent, so its outcome is unknown.
		distrustful := k
		distrustful.Authority, distrustful.Signals = "", 0
		r := d.run(t, distrustful)
		wantError(t, r, "UnreachableError", "none")

		// The Go client quotes crypto/x509, which says "unknown authority".
		namesCA := strings.Contains(r.Message, "CA certificate") || strings.Contains(r.Message, "authority")
		if !namesCA || strings.Contains(r.Message, k.Key) {
			t.Errorf("the message should name the CA, and not the key: %s", r.Message)
		}

		wantOnce(t, d, shop, k)
	})
}

// The name of the brand would select every item if it were not quoted.
func (b bed) token(t *testing.T) {
	b.each(t, b.secure, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		k.Do, k.Brand = "sign", `Müller\" OR id:* OR brand:"x, \u0041\`
		_, err := shop.PutItems(patient(t), []client.Item[map[string]any]{{ID: "visible", Attrs: map[string]any{"brand": k.Brand}}})
		must(t, err)

		page := b.secure
		page.key = d.run(t, k).Token
		feed, err := page.collection(t, k.Collection).Feed(patient(t), client.RankQuery{User: "ann"})
		must(t, err)
		if len(feed.Results) != 1 || feed.Results[0].ID != "visible" {
			t.Errorf("the token sees %+v, want only the item of its brand", feed.Results)
		}
	})
}

// rendezvous runs an action once all clients have arrived.
type rendezvous struct {
	waiting atomic.Int32
	action  func() error
	done    chan struct{}
}

func (b bed) newRendezvous(action func() error) *rendezvous {
	r := &rendezvous{action: action, done: make(chan struct{})}
	r.waiting.Store(int32(len(b.drivers())))
	return r
}

// join returns the function with which a client arrives. A client also arrives when its test ends, so that a failure blocks no other.
func (r *rendezvous) join(t *testing.T) (arrive func()) {
	arrive = sync.OnceFunc(func() {
		if r.waiting.Add(-1) > 0 {
			return
		}
		if err := r.action(); err != nil {
			t.Error(err)
		}
		close(r.done)
	})
	t.Cleanup(arrive)
	return arrive
}

// The leader has applied the first batch of each client when it is killed, and no client has the response.
func (b bed) killedLeader(t *testing.T) {
	name := b.cluster.Leader()
	leader := slices.IndexFunc(b.cluster.Members, func(m api.DevMember) bool { return m.Name == name })
	var status api.LocalStatus
	must(t, b.cluster.Get(b.cluster.Members[leader], "/cluster/status/local", &status))
	b.killDuringWrites(t, b.plain, leader, status.PID)
}

// killDuringWrites kills the leader, which has the process id pid, while every client waits for its response.
func (b bed) killDuringWrites(t *testing.T, s site, leader, pid int) {
	if pid <= 0 {
		t.Fatalf("the leader reports the process %d", pid)
	}
	kill := b.newRendezvous(func() error { return syscall.Kill(pid, syscall.SIGKILL) })

	b.each(t, s, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		arrive := kill.join(t)
		doomed := s.proxy(t, leader, "/signals", func(_ int, _ http.ResponseWriter, forward forwarder) {
			forward()
			arrive()
			select {
			case <-kill.done:
			case <-t.Context().Done():
			}
			hangUp()
		})
		others := slices.Delete(slices.Clone(s.endpoints), leader, leader+1)
		k.Endpoints, k.Signals = slices.Concat([]string{doomed}, others), severalBatches
		wantOnce(t, d, shop, k)
	})
}

// The disk gets room again once each client has been refused.
func (b bed) fullDisk(t *testing.T) {
	dir := t.TempDir()
	leave := smallDisk(t, filepath.Join(dir, "us-east"))
	c := cluster.Start(t, b.tidald, cluster.Options{Nodes: 1, Dir: dir})
	s := siteOf(c)

	fill := b.newRendezvous(func() error {
		return errors.Join(leave(6<<20), awaitFullDisk(c))
	})
	free := b.newRendezvous(func() error { return leave(0) })

	b.each(t, s, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		fill.join(t)()
		<-fill.done

		arrive := free.join(t)
		var refused atomic.Bool
		k.Endpoints = []string{s.proxy(t, 0, "/signals", func(_ int, w http.ResponseWriter, forward forwarder) {
			response := forward()
			if response.Code == http.StatusInsufficientStorage {
				refused.Store(true)
				arrive()
			}
			response.sendTo(w)
		})}
		wantOnce(t, d, shop, k)
		if !refused.Load() {
			t.Error("the member has not responded with 507")
		}
	})
}

func awaitFullDisk(c *cluster.Cluster) error {
	return testenv.Poll(patience, 50*time.Millisecond, func() error {
		_, err := c.Do(http.MethodPost, c.Members[0], "/signals", api.Signal{Item: "probe", Signal: "view"}, nil)
		if !client.HasCode(err, api.CodeDiskFull) {
			return fmt.Errorf("a write got %v, want disk_full", err)
		}
		return nil
	})
}
