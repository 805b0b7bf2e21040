package operator

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// receipt is an acknowledged write of an item, with the log index that its client can pass as min_index.
type receipt struct {
	row   expect.Row
	index uint64
}

func (w *workload) addReceipt(r receipt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.receipts = append(w.receipts, r)
}

// takeReceipts returns the receipts since the previous call.
func (w *workload) takeReceipts() []receipt {
	w.mu.Lock()
	defer w.mu.Unlock()

	taken := w.receipts
	w.receipts = nil
	return taken
}

// checkReceipts checks read-your-writes consistency for the writes since the last checkpoint. A read with a write's index must
// return the item if rows has it, and fail with history_changed if a recovery has lost it.
func (x *crossing) checkReceipts(rows expect.Rows, tags []string) {
	endpoints := x.servingEndpoints()
	for i, r := range x.workload.takeReceipts() {
		endpoint := endpoints[i%len(endpoints)]
		switch {
		case rows[r.row] > 0:
			x.checkKeptIndex(endpoint+"/items/"+r.row.Item+"?collection="+r.row.Collection, r.index, tags)
		case x.isReserved(r.index):
			x.checkLostIndex(endpoint, r.index, tags)
		}
	}
	x.ledger.survivorEnds = nil
}

// isReserved reports whether a recovery since the last checkpoint has reserved index. The manual does not promise to detect the
// loss of any other write.
func (x *crossing) isReserved(index uint64) bool {
	return slices.ContainsFunc(x.ledger.survivorEnds, func(end uint64) bool { return end < index && index <= end+reservedIndexes })
}

// checkRestoredIndexes checks that each member of a restored cluster accepts the index of its target, and refuses the next one.
func (x *crossing) checkRestoredIndexes(restored *cluster, to checkpoint) {
	tags := []string{tagRestored}
	for _, m := range restored.machines {
		endpoint := restored.url(m)
		x.checkKeptIndex(endpoint+"/search?limit=1", to.index, tags)
		x.checkLostIndex(endpoint, to.index+1, tags)
	}
}

// checkKeptIndex checks that the read at url succeeds with the given min_index.
func (x *crossing) checkKeptIndex(url string, index uint64, tags []string) {
	got := x.readAfter(url, index)
	if !got.succeeded() {
		x.violate(TrueReports, "min_index of a kept write", tags, "GET %s after %d returns %d %s", url, index, got.status, got.body)
	}
}

// checkLostIndex checks that the member at endpoint refuses the given min_index, also for a sharded collection.
func (x *crossing) checkLostIndex(endpoint string, index uint64, tags []string) {
	for _, collection := range []string{replicated, sharded} {
		url := endpoint + "/search?limit=1&collection=" + collection
		got := x.readAfter(url, index)
		if got.status != http.StatusGone || got.code() != api.CodeHistoryChanged {
			x.violate(NoSilentLoss, "min_index of a lost write", tags, "GET %s after %d returns %d %s", url, index, got.status, got.body)
		}
	}
}

// readAfter sends a read with min_index, and repeats it for a while if the member is unavailable.
func (x *crossing) readAfter(url string, index uint64) (got response) {
	within(catchUpLimit, time.Second, func() bool {
		got = x.exchangeAs(x.t.Context(), x.apps, apiKey, http.MethodGet, fmt.Sprintf("%s&min_index=%d", url, index), nil)
		return got.status != 0 && got.status != http.StatusServiceUnavailable
	})
	return got
}
