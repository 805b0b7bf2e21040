package shapes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// requestBytes is the batch size. It leaves room for one more item below the request size limit.
	requestBytes = 900 << 10
	// singles is the number of requests sent for each single-item operation.
	singles = 20
	// repeats is how many times each query is sent once the caches are warm.
	repeats = 5
)

// Plan describes the items to use in a run.
type Plan struct {
	Shape       Shape
	Items, Size int
	// Settings are further lines for the member's configuration file.
	Settings string
}

// Report holds the results of a run.
type Report struct {
	// Bytes is the size of all items as JSON.
	Bytes int
	// Operations lists the keys of Work in execution order.
	Operations []string
	Work       map[string]Work
}

// chargedTo returns the operations whose work may have been measured as that of operation, in execution order.
//
// A member flushes its store every 30 seconds, so the machine's load decides during which operation that happens. The flush, and any
// compaction that follows it, writes the commits of earlier operations too. Its cost can therefore only be compared with their total.
func (r Report) chargedTo(operation string) []string {
	if r.Work[operation].Flushes == 0 {
		return []string{operation}
	}

	var writers []string
	for _, earlier := range r.Operations[:slices.Index(r.Operations, operation)+1] {
		if earlier == "restore" {
			writers = nil // A restore begins with an empty store.
		}
		if earlier == operation || r.Work[earlier].Committed > 0 {
			writers = append(writers, earlier)
		}
	}
	return writers
}

// total returns the combined work of operations.
func (r Report) total(operations []string) (sum Work) {
	for _, operation := range operations {
		sum = sum.plus(Work{}, r.Work[operation])
	}
	return sum
}

// run is the state of an executing Plan.
type run struct {
	Plan
	*member
	build  Build
	table  table
	report Report
}

func newRun(t testing.TB, b Build, p Plan) *run {
	return &run{Plan: p, member: newMember(t, p.Settings), build: b, table: table{}, report: Report{Work: map[string]Work{}}}
}

// Run performs every operation against b and reports its cost. It fails the test if any response differs from
// a brute-force scan.
func Run(t testing.TB, b Build, p Plan) Report {
	t.Helper()
	r := newRun(t, b, p)
	r.start(b)
	r.load()
	r.write("replace", r.batches(0, p.Items, 1))
	r.write("write_one", r.oneByOne(p.Items, p.Items+singles))
	r.patch()
	r.index()

	r.end(syscall.SIGTERM)
	r.start(b)
	r.read()
	r.readBetweenWrites()

	r.restore()
	r.deleteByFilter()
	r.checkReads()
	r.deleteAll()
	r.end(syscall.SIGKILL)
	return r.report
}

// Upgrade starts b on data written by release, and returns the work that b does before it becomes idle.
func Upgrade(t testing.TB, release, b Build, p Plan) Work {
	t.Helper()
	r := newRun(t, release, p)
	r.start(release)
	r.load()
	r.end(syscall.SIGTERM)

	r.start(b)
	r.awaitQuiet()
	work := r.work()
	r.checkReads()
	r.write("replace", r.batches(0, p.Items/2, 1))
	r.checkReads()
	r.end(syscall.SIGKILL)
	return work
}

// perform calls do and charges its work, including any background work that it triggers, to operation.
func (r *run) perform(operation string, do func()) {
	r.t.Helper()
	r.awaitQuiet()
	before, after := r.measure(func() {
		do()
		r.awaitIndex()
		r.awaitQuiet()
	})
	r.record(operation, before, r.awaitMerges(after))
}

// add calls do and charges its work to operation.
func (r *run) add(operation string, do func()) {
	r.t.Helper()
	before, after := r.measure(do)
	r.record(operation, before, after)
}

func (r *run) record(operation string, before, after Work) {
	if !slices.Contains(r.report.Operations, operation) {
		r.report.Operations = append(r.report.Operations, operation)
	}
	r.report.Work[operation] = r.report.Work[operation].plus(before, after)
}

func idOf(item int) string { return fmt.Sprintf("p%05d", item) }

// encode returns an item's JSON, and records the item in r.table.
func (r *run) encode(item, revision int) []byte {
	r.t.Helper()
	attributes := r.Shape.Item(item, r.Size, revision)
	id := idOf(item)
	r.table[id] = row{id: id, price: attributes["price"].(int), batch: attributes["batch"].(int), values: valuesAt(attributes, r.Shape.Path)}

	attributes["id"] = id
	text, err := json.Marshal(attributes)
	r.must(err)
	return text
}

// batches packs the items in [from, to) into request bodies of about requestBytes each.
func (r *run) batches(from, to, revision int) (bodies [][]byte) {
	var items [][]byte
	size := 0
	for item := from; item < to; item++ {
		text := r.encode(item, revision)
		items = append(items, text)
		size += len(text)
		if size >= requestBytes || item == to-1 {
			bodies = append(bodies, fmt.Appendf(nil, "[%s]", bytes.Join(items, []byte(","))))
			items = nil
			size = 0
		}
	}
	return bodies
}

// oneByOne returns a separate request body for each item in [from, to).
func (r *run) oneByOne(from, to int) (bodies [][]byte) {
	for item := from; item < to; item++ {
		bodies = append(bodies, r.encode(item, 0))
	}
	return bodies
}

func (r *run) load() {
	r.t.Helper()
	bodies := r.batches(0, r.Items, 0)
	for _, body := range bodies {
		r.report.Bytes += len(body)
	}
	r.write("write", bodies)
}

func (r *run) write(operation string, bodies [][]byte) {
	r.t.Helper()
	r.perform(operation, func() {
		for _, body := range bodies {
			var written struct{ Refused []any }
			r.must(r.send(http.MethodPost, "/items", body, &written))
			if len(written.Refused) > 0 {
				r.t.Fatalf("items are refused: %.500v", written.Refused)
			}
		}
	})
}

// patch changes an ordinary attribute of some items.
func (r *run) patch() {
	r.t.Helper()
	r.perform("patch", func() {
		for i := range singles {
			changed := r.table[idOf(i*r.Items/singles)]
			changed.price = (changed.price + 500) % 1000
			r.table[changed.id] = changed
			r.must(r.send(http.MethodPatch, "/items/"+changed.id, fmt.Appendf(nil, `{"price":%d}`, changed.price), nil))
		}
	})
}

// index forces a full reindex by changing the searchable fields.
func (r *run) index() {
	r.t.Helper()
	r.perform("index", func() {
		r.must(r.send(http.MethodPut, "/collections/default", []byte(`{"search":{"fields":{"title":1}}}`), nil))
	})
}

// read measures every kind of query, first on the freshly started process and then with warm caches.
func (r *run) read() {
	r.t.Helper()
	r.perform("first_reads", r.checkReads)
	for _, x := range readsOf(r.running, r.table, r.Shape.Path) {
		r.add(x.kind, func() {
			for range repeats {
				r.must(x.check(r.member, r.Shape.Path))
			}
		})
	}
}

// readBetweenWrites replaces one item before each round of reads, so that they cannot come from caches alone.
func (r *run) readBetweenWrites() {
	r.t.Helper()
	for i := range repeats {
		r.must(r.send(http.MethodPost, "/items", r.encode(i*r.Items/repeats+3, 2), nil))
		r.awaitMerges(r.work())
		r.add("reads_between_writes", r.checkReads)
	}
}

func (r *run) checkReads() {
	r.t.Helper()
	for _, x := range readsOf(r.running, r.table, r.Shape.Path) {
		r.must(x.check(r.member, r.Shape.Path))
	}
}

// restore continues the run with a new member that was restored from a backup.
func (r *run) restore() {
	r.t.Helper()
	store := r.backUp(r.build)
	r.end(syscall.SIGKILL)

	r.member = newMember(r.t, r.Settings)
	r.start(r.build, "--restore", store)
	r.awaitQuiet()
	r.record("restore", Work{}, r.work())
	r.checkReads()
}

// deleteByFilter deletes a quarter of the items.
func (r *run) deleteByFilter() {
	r.t.Helper()
	doomed := r.table.where(func(x row) bool { return x.batch == 0 })
	r.perform("delete_by_filter", func() {
		deleted := 0
		request := map[string]any{"filter": "batch:0"}
		for more := true; more; {
			result := r.delete(request)
			deleted += result.Deleted
			request["next"] = result.Next
			more = result.Next != ""
		}
		r.forget(doomed, deleted)
	})
}

// deleteAll deletes a few items individually, and the rest in bulk.
func (r *run) deleteAll() {
	r.t.Helper()
	r.perform("delete_one", func() { r.deleteRows(r.table.where(anyRow)[:singles], 1) })
	r.perform("delete", func() { r.deleteRows(r.table.where(anyRow), api.MaxDeleted) })
}

func (r *run) deleteRows(doomed []row, perRequest int) {
	r.t.Helper()
	for some := range slices.Chunk(doomed, perRequest) {
		var ids []string
		for _, x := range some {
			ids = append(ids, x.id)
		}
		r.forget(some, r.delete(map[string]any{"ids": ids}).Deleted)
	}
}

func (r *run) delete(request map[string]any) (result api.Deletion) {
	r.t.Helper()
	body, err := json.Marshal(request)
	r.must(err)
	r.must(r.send(http.MethodPost, "/deletions", body, &result))
	return result
}

// forget removes doomed from the table. deleted is the number of deletions that the member reported.
func (r *run) forget(doomed []row, deleted int) {
	r.t.Helper()
	if deleted != len(doomed) {
		r.t.Fatalf("%d items were deleted, want %d", deleted, len(doomed))
	}
	for _, x := range doomed {
		delete(r.table, x.id)
	}
}
