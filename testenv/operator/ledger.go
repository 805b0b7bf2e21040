package operator

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// The collections.
const (
	replicated = "default"
	sharded    = "parts"
	bulky      = "files"
)

// requestLimit is how long a client waits for one member: longer than a member waits for a majority.
const requestLimit = 4 * time.Second

// item is a write that was acknowledged.
type item struct {
	collection, id string
	index          uint64
	at             time.Time
}

// ledger has the acknowledged writes, and the losses that commands have announced.
type ledger struct {
	c           *cluster
	only        *machine // the one member that gets writes; nil: any does
	written     int
	loadedBytes int // by load
	items       []item

	safeUpTo    uint64 // index; a recovery has given up the entries after it
	shardsReset bool
	strayFrom   int // position in items; a second cluster may have acknowledged those from here on
}

func (l *ledger) begin(c *cluster) {
	l.c, l.safeUpTo = c, math.MaxUint64
	declare := func(name string, settings any) {
		c.until("the collection "+name, func() bool { return l.send(http.MethodPut, "/collections/"+name, settings) != nil })
	}
	declare(bulky, map[string]any{"search": map[string]any{"fields": map[string]int{"title": 1}}})
	c.until("the first write", func() bool { return l.write(replicated) })
	if !c.Shards {
		return
	}
	declare(sharded, map[string]bool{"sharded": true})
	for range 12 {
		c.until("a write to a shard", func() bool { return l.write(sharded) })
	}
}

// request returns the status and the header of a response; 0 if there is none.
func (l *ledger) request(method, url string, body any) (int, http.Header) {
	ctx, cancel := context.WithTimeout(l.c.t.Context(), requestLimit)
	defer cancel()
	var text bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&text).Encode(body); err != nil {
			l.c.t.Fatal(err)
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, url, &text)
	if err != nil {
		l.c.t.Fatal(err)
	}
	resp, err := l.c.web.Do(req)
	if err != nil {
		return 0, nil
	}
	_, _ = io.Copy(io.Discard, resp.Body) // The status decides.
	_ = resp.Body.Close()
	return resp.StatusCode, resp.Header
}

// send tries one endpoint after the other, and returns the header of the first success; nil if there is none.
func (l *ledger) send(method, path string, body any) http.Header {
	endpoints := l.c.endpoints()
	if l.only != nil {
		endpoints = []string{"http://" + l.only.http}
	}
	for _, endpoint := range endpoints {
		if status, header := l.request(method, endpoint+path, body); status/100 == 2 {
			return header
		}
	}
	return nil
}

// write reports whether a new item was acknowledged.
func (l *ledger) write(collection string) bool {
	l.written++
	id := fmt.Sprint("item-", l.written)
	header := l.send(http.MethodPost, "/items", map[string]string{"collection": collection, "id": id})
	if header == nil {
		return false
	}
	index, err := strconv.ParseUint(header.Get(api.HeaderIndex), 10, 64)
	if err != nil {
		l.c.fail("a write was acknowledged without an index: %v", err)
	}
	l.items = append(l.items, item{collection, id, index, time.Now()})
	return true
}

// deletes reports whether the deletion of an item that does not exist was acknowledged.
func (l *ledger) deletes() bool { return l.send(http.MethodDelete, "/items/absent", nil) != nil }

// load writes so many megabytes that do not compress, always to the same items. It reports whether all were acknowledged.
func (l *ledger) load(megabytes int) bool {
	l.loadedBytes += megabytes << 20
	noise, content := rand.NewChaCha8([32]byte{byte(l.written)}), make([]byte, 37_500)
	for megabyte := range megabytes {
		var items []map[string]string
		for i := range 20 {
			_, _ = noise.Read(content) // It never fails.
			items = append(items, map[string]string{"collection": bulky, "id": fmt.Sprint(megabyte, "-", i), "content": base64.StdEncoding.EncodeToString(content)})
		}
		if !within(10*time.Second, time.Second, func() bool { return l.send(http.MethodPost, "/items", items) != nil }) {
			return false
		}
	}
	return true
}

// find reads an item linearizably. It returns http.StatusOK, http.StatusNotFound, or 0 if no member can say.
func (l *ledger) find(it item) int {
	for _, endpoint := range l.c.endpoints() {
		status, _ := l.request(http.MethodGet, endpoint+"/items/"+it.id+"?consistency=linearizable&collection="+it.collection, nil)
		if status == http.StatusOK || status == http.StatusNotFound {
			return status
		}
	}
	return 0
}

// checkAge fails if a read with max_lag lacks the newest write that is older than that, at any member.
func (l *ledger) checkAge() {
	const maxLag = 2 * time.Second
	for _, it := range slices.Backward(l.items) {
		if it.collection != replicated || it.index > l.safeUpTo || time.Since(it.at) <= maxLag {
			continue
		}
		for _, endpoint := range l.c.endpoints() {
			if status, _ := l.request(http.MethodGet, endpoint+"/items/"+it.id+"?max_lag="+maxLag.String(), nil); status == http.StatusNotFound {
				l.c.fail("%s lacks %s in a read with max_lag=%s, %s after its acknowledgement", endpoint, it.id, maxLag, time.Since(it.at))
			}
		}
		return
	}
}

// shardsServe reports whether every item of the sharded collection can be looked up.
func (l *ledger) shardsServe() bool {
	for _, it := range l.items {
		if it.collection == sharded && l.find(it) == 0 {
			return false
		}
	}
	return true
}

// recovered notes that the log continues after an index. Earlier writes beyond it may be lost.
func (l *ledger) recovered(last uint64) {
	for i := range l.items {
		if l.items[i].index > last {
			l.items[i].index = math.MaxUint64
		}
	}
	l.safeUpTo = math.MaxUint64 - 1
}

// audit fails if an acknowledged write is lost without an announcement.
func (l *ledger) audit() {
	for _, it := range l.items {
		announced := it.index > l.safeUpTo || it.collection == sharded && l.shardsReset
		if status := l.find(it); status == 0 || status == http.StatusNotFound && !announced {
			l.c.fail("%s of %s was acknowledged at index %d, and a read gives %d", it.id, it.collection, it.index, status)
		}
	}
}
