package operator

import (
	"encoding/base64"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// The collections.
const (
	replicated = "default"
	sharded    = "parts"
	bulky      = "files"
)

// shardWrites is enough items to make it very likely that every shard gets one.
const shardWrites = 12

// item is a write that was acknowledged.
type item struct {
	collection, id string
	index          uint64
	at             time.Time
}

func (it item) path() string { return "/items/" + it.id + "?collection=" + it.collection }

// ledger records acknowledged writes, and any data loss that commands have warned about.
type ledger struct {
	c           *cluster
	only        *machine // if set, the only member to send writes to
	content     string   // the content of each item sent by write
	written     int
	loadedBytes int // the total sent by load
	items       []item

	safeUpTo     uint64   // the log index after which a recovery discarded entries
	recoveries   []uint64 // the last index that each recovery has kept
	survivorEnds []uint64 // the last index in the survivor's log at each recovery, committed or not
	shardsReset  bool
	strayFrom    int // position in items; a second cluster may have acknowledged those from here on
}

// begin creates the collections, and writes their first items.
func (l *ledger) begin() {
	c := l.c
	declare := func(name string, settings any) {
		c.until("the collection "+name, func() bool { return l.send(http.MethodPut, "/collections/"+name, settings) != nil })
	}
	declare(bulky, map[string]any{"search": map[string]any{"fields": map[string]int{"title": 1}}})
	c.until("the first write", func() bool { return l.write(replicated) })
	if !c.Shards {
		return
	}
	declare(sharded, map[string]bool{"sharded": true})
	for range shardWrites {
		c.until("a write to a shard", func() bool { return l.write(sharded) })
	}
}

// send tries one endpoint after the other, and returns the header of the first success; nil if there is none.
func (l *ledger) send(method, path string, body any) http.Header {
	endpoints := l.c.endpoints()
	if l.only != nil {
		endpoints = []string{l.c.url(l.only)}
	}
	for _, endpoint := range endpoints {
		if r := l.c.request(method, endpoint+path, body); r.succeeded() {
			return r.header
		}
	}
	return nil
}

// write reports whether a new item was acknowledged.
func (l *ledger) write(collection string) bool {
	l.written++
	id := fmt.Sprint("item-", l.written)
	body := map[string]string{"collection": collection, "id": id}
	if l.content != "" {
		body["content"] = l.content
	}

	header := l.send(http.MethodPost, "/items", body)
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

// writeThrough is like write, but only uses m.
func (l *ledger) writeThrough(m *machine, collection string) bool {
	l.only = m
	defer func() { l.only = nil }()
	return l.write(collection)
}

// deletes reports whether the deletion of an item that does not exist was acknowledged.
func (l *ledger) deletes() bool { return l.send(http.MethodDelete, "/items/absent", nil) != nil }

// load overwrites a fixed set of items with the given number of megabytes of incompressible data, and reports
// whether every write was acknowledged. It writes nothing while the logs must stay short.
func (l *ledger) load(megabytes int) bool {
	if l.c.syncsWait() {
		return false
	}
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

// mayFillDisks reports whether the loads have rewritten so much data that a member may have filled its disk with earlier versions.
// The traffic that saturates a thin link does so within minutes, while the log is retained for the member behind it.
func (l *ledger) mayFillDisks() bool {
	hasLaggedLong := func(m *machine) bool { return m.sickness == ThinLink && time.Since(m.sickSince) > 5*time.Minute }
	return l.loadedBytes > diskBytes/3 || slices.ContainsFunc(l.c.machines, hasLaggedLong)
}

// find reads an item linearizably. It returns http.StatusOK, http.StatusNotFound, or 0 if no member can say.
func (l *ledger) find(it item) int {
	for _, endpoint := range l.c.endpoints() {
		status := l.c.request(http.MethodGet, endpoint+it.path()+"&consistency=linearizable", nil).status
		if status == http.StatusOK || status == http.StatusNotFound {
			return status
		}
	}
	return 0
}

// checkAge fails if a max_lag read on any member misses the newest write that is older than the bound.
func (l *ledger) checkAge() {
	const maxLag = 2 * time.Second
	for _, it := range l.newest(replicated, maxLag, 1) {
		for _, endpoint := range l.c.endpoints() {
			if l.c.request(http.MethodGet, endpoint+it.path()+"&max_lag="+maxLag.String(), nil).status == http.StatusNotFound {
				l.c.fail("%s lacks %s in a read with max_lag=%s, %s after its acknowledgement", endpoint, it.id, maxLag, time.Since(it.at))
			}
		}
	}
}

// newest returns up to count of the latest writes to collection that are at least age old and have not been
// declared lost.
func (l *ledger) newest(collection string, age time.Duration, count int) (found []item) {
	for _, it := range slices.Backward(l.items) {
		if it.collection == collection && !l.givenUp(it) && time.Since(it.at) > age && len(found) < count {
			found = append(found, it)
		}
	}
	return found
}

// givenUp reports whether a command has announced that a write may be lost.
func (l *ledger) givenUp(it item) bool {
	return it.index > l.safeUpTo || it.collection == sharded && l.shardsReset
}

// lacksOldWrite reports whether reads from m miss the latest write that is at least age old.
func (l *ledger) lacksOldWrite(m *machine, age time.Duration) bool {
	return slices.ContainsFunc(l.newest(replicated, age, 1), func(it item) bool { return l.c.get(m, it.path()).status == http.StatusNotFound })
}

// readFailure reads through a member that claims to serve, and returns what is wrong; empty if nothing is.
func (l *ledger) readFailure(m *machine, s kit.Judged) string {
	for _, it := range l.newest(replicated, 0, 1) {
		status := l.c.get(m, it.path()+"&consistency=linearizable").status

		// A read has less time than a write, and the probe must keep passing while writes are merely slow.
		mayTimeOut := status == http.StatusServiceUnavailable && fails(doctor.Named("writes_slow"), s)
		if status != http.StatusOK && !mayTimeOut {
			return fmt.Sprintf("gives %d for a linearizable read of %s", status, it.id)
		}
	}

	due := l.newest(replicated, staleLimit, 1)
	if l.c.shardsHaveCurrentCopies(s) {
		due = append(due, l.newest(sharded, staleLimit, shardWrites)...)
	}
	for _, it := range due {
		if status := l.c.get(m, it.path()).status; status != http.StatusOK {
			return fmt.Sprintf("gives %d for %s of %s, %s after its acknowledgement", status, it.id, it.collection, time.Since(it.at))
		}
	}
	return ""
}

// writeToShards writes enough items to make it likely that any stalled shard replica misses one. It stops at
// the first rejection.
func (l *ledger) writeToShards() {
	for range shardWrites {
		if !l.write(sharded) {
			return
		}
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
	l.recoveries = append(l.recoveries, last)
}

// audit fails if an acknowledged write was lost without warning.
func (l *ledger) audit() {
	for _, it := range l.items {
		if status := l.find(it); status == 0 || status == http.StatusNotFound && !l.givenUp(it) {
			l.c.fail("%s of %s was acknowledged at index %d, and a read gives %d", it.id, it.collection, it.index, status)
		}
	}
}
