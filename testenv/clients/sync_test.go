//go:build soak && linux

package clients

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// counts is the result of a sync.
type counts struct {
	Created, Updated, Unchanged, Withdrawn int
}

// syncOf returns a task that syncs a collection with a catalogue, whose lines are items as JSON.
func syncOf(t *testing.T, k task, lines ...string) task {
	t.Helper()
	k.Do, k.Catalogue = "sync", filepath.Join(t.TempDir(), "catalogue.json")
	write(t, k.Catalogue, "["+strings.Join(lines, ",\n")+"]")
	return k
}

// products returns the lines of the items from i<first> to i<end-1>.
func products(first, end int) (lines []string) {
	for i := first; i < end; i++ {
		lines = append(lines, fmt.Sprintf(`{"id":"i%d","price":%d}`, i, i))
	}
	return lines
}

func wantCounts(t *testing.T, r report, want counts) {
	t.Helper()
	hasWritten := want.Created+want.Updated+want.Withdrawn > 0
	if r.Error != "" || r.counts != want || (r.Index != 0) != hasWritten {
		t.Fatalf("got %+v, want %+v, with an index only after a write", r, want)
	}
}

func wantExists(t *testing.T, shop *collection, id string, want bool) {
	t.Helper()
	_, err := shop.Item(patient(t), id)
	if !client.IsNotFound(err) {
		must(t, err)
	}
	if exists := err == nil; exists != want {
		t.Errorf("the item %q exists: %t, want %t", id, exists, want)
	}
}

// readOnly returns an endpoint that fails the test if a client writes items or withdraws them.
func (s site) readOnly(t *testing.T) string {
	reject := func(_ int, w http.ResponseWriter, forward forwarder) {
		forward(func(r *http.Request) {
			if r.Method != http.MethodGet {
				t.Errorf("the client has sent %s %s", r.Method, r.URL)
			} else if got := r.URL.Query().Get("consistency"); got != api.ConsistencyLinearizable {
				t.Errorf("the client has listed the items with consistency=%s", got)
			}
		}).sendTo(w)
	}
	return site{endpoints: []string{s.proxy(t, 0, "/items", reject)}}.proxy(t, 0, "/ingest", reject)
}

func (b bed) syncs(t *testing.T) {
	t.Run("Nightly", func(t *testing.T) { b.nightlySync(t, api.Schema{}) })
	t.Run("Sharded", func(t *testing.T) { b.nightlySync(t, api.Schema{Sharded: true}) })
	t.Run("Values", b.syncComparesValues)
	t.Run("LargeItems", b.syncOfLargeItems)
	t.Run("Guards", b.syncGuards)
	t.Run("RefusedItem", b.syncWithRefusedItem)
	t.Run("RefusedWithdrawal", b.syncWithRefusedWithdrawal)
	t.Run("LostResponses", b.syncWithLostResponses)
}

// The catalogue needs several pages, several writes and several withdrawals. The item i0 is missing for one night.
func (b bed) nightlySync(t *testing.T, schema api.Schema) {
	const size, dropped = severalBatches, 300
	b.each(t, b.plain, schema, func(t *testing.T, d driver, shop *collection, k task) {
		_, err := shop.AddSignals(patient(t), signalsOf(k, 0, 3))
		must(t, err)

		whole := syncOf(t, k, products(0, size)...)
		wantCounts(t, d.run(t, whole), counts{Created: size - 1, Updated: 1})

		again := whole
		again.Endpoints = []string{b.plain.readOnly(t)}
		wantCounts(t, d.run(t, again), counts{Unchanged: size})

		wantCounts(t, d.run(t, syncOf(t, k, products(dropped, size)...)), counts{Unchanged: size - dropped, Withdrawn: dropped})
		wantExists(t, shop, "i0", false)
		wantExists(t, shop, "i99", false)

		wantCounts(t, d.run(t, whole), counts{Created: dropped, Unchanged: size - dropped})
		wantViews(t, shop, "i0", 3)
	})
}

func (b bed) syncComparesValues(t *testing.T) {
	type comparison struct{ stored, given string }
	equal := []comparison{
		{`"a":1,"b":{"c":2,"10":3,"9":4}`, `"b":{"9":4,"c":2,"10":3},"a":1`},
		{`"a":[1.0,1e2,0.50,0.0]`, `"a":[1,100,5e-1,0]`},
		{`"a":"é<\u2028😀\\ud800"`, `"a":"\u00e9\u003c\u2028\ud83d\ude00\\ud800"`},
		{`"kind":"x","key":1,"collection":"y"`, `"collection":"y","key":1,"kind":"x"`},
	}
	different := []comparison{
		{`"a":9007199254740993`, `"a":9007199254740992`},
		{`"a":0.10000000000000000001`, `"a":0.1`},
		{`"a":1`, `"a":true`},
		{`"a":1`, `"a":"1e0"`},
		{`"a":[1,2]`, `"a":[2,1]`},
		{`"a":1,"b":null`, `"a":1`},
		{`"a":{"__proto__":1}`, `"a":{"__proto__":2}`},
	}

	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		lines := []string{`{"id":"i0"}`}
		var stored []client.Item[map[string]any]
		for i, c := range slices.Concat(equal, different) {
			id := fmt.Sprint("é/", i)
			stored = append(stored, client.Item[map[string]any]{ID: id, Attrs: decodeExactly[map[string]any](t, []byte("{"+c.stored+"}"))})
			lines = append(lines, fmt.Sprintf(`{"id":%q,%s}`, id, c.given))
		}
		_, err := shop.PutItems(patient(t), stored)
		must(t, err)

		k = syncOf(t, k, lines...)
		wantCounts(t, d.run(t, k), counts{Updated: len(different), Unchanged: 1 + len(equal)})
		wantCounts(t, d.run(t, k), counts{Unchanged: len(lines)})
	})
}

// decodeExactly decodes JSON, and keeps the spelling of its numbers.
func decodeExactly[T any](t testing.TB, text []byte) (value T) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	must(t, decoder.Decode(&value))
	return value
}

// itemOfSize returns the line of an item whose attributes have size bytes.
func itemOfSize(id string, size int) string {
	return fmt.Sprintf(`{"id":%q,"a":%q}`, id, strings.Repeat("x", size-len(`{"a":""}`)))
}

// itemOfDepth returns the line of an item that has so many levels, including its own.
func itemOfDepth(id string, levels int) string {
	return fmt.Sprintf(`{"id":%q,"a":%s%s}`, id, strings.Repeat("[", levels-1), strings.Repeat("]", levels-1))
}

// Each item is at a member's limits, and together they exceed the size of a request.
func (b bed) syncOfLargeItems(t *testing.T) {
	lines := []string{itemOfDepth("i0", api.MaxJSONDepth)}
	for i := range 20 {
		lines = append(lines, itemOfSize(fmt.Sprint("large", i), api.MaxItemBytes))
	}

	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, _ *collection, k task) {
		k = syncOf(t, k, lines...)
		wantCounts(t, d.run(t, k), counts{Created: 20, Updated: 1})
		wantCounts(t, d.run(t, k), counts{Unchanged: 21})
	})
}

func (b bed) syncGuards(t *testing.T) {
	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		wantCounts(t, d.run(t, syncOf(t, k, products(0, 20)...)), counts{Created: 19, Updated: 1})

		guarded := k
		guarded.Endpoints = []string{b.plain.readOnly(t)}
		for _, tc := range []struct {
			lines         []string
			maxMissing    *float64
			name, message string
		}{
			{products(3, 40), nil, "TooManyMissingError", "3 of the collection"},
			{nil, nil, "TooManyMissingError", "is 0.1"},
			{products(1, 20), new(0.0), "TooManyMissingError", "20 items"},
			{products(0, 21), new(10.0), "InvalidError", "10 is not a fraction"},
			{append(products(0, 5000), `{"id":"i7"}`), nil, "InvalidError", "is also the id"},
			{append(products(0, 5000), `{"id":""}`), nil, "InvalidError", "[5000]"},
			{append(products(0, 5000), itemOfSize("large", api.MaxItemBytes+1)), nil, "InvalidError", "[5000]"},
			{append(products(0, 5000), itemOfDepth("deep", api.MaxJSONDepth+1)), nil, "InvalidError", "[5000]"},
		} {
			guarded.MaxMissing = tc.maxMissing
			r := d.run(t, syncOf(t, guarded, tc.lines...))
			wantError(t, r, tc.name, "none")
			if !strings.Contains(r.Message, tc.message) {
				t.Errorf("the message lacks %q: %s", tc.message, r.Message)
			}
		}

		wantCounts(t, d.run(t, syncOf(t, k, products(2, 20)...)), counts{Unchanged: 18, Withdrawn: 2})

		k.MaxMissing = new(1.0)
		wantCounts(t, d.run(t, syncOf(t, k)), counts{Withdrawn: 18})
		wantExists(t, shop, "i19", false)
	})
}

func (b bed) syncWithRefusedItem(t *testing.T) {
	b.each(t, b.plain, api.Schema{Attributes: map[string]string{"price": "number"}}, func(t *testing.T, d driver, shop *collection, k task) {
		wantCounts(t, d.run(t, syncOf(t, k, products(0, 20)...)), counts{Created: 19, Updated: 1})

		r := d.run(t, syncOf(t, k, append(products(1, 21), `{"id":"odd","price":"free"}`)...))
		wantError(t, r, "RefusedError", "partial")
		if r.Accepted != 1 || !slices.Equal(r.Refused, []int{20}) {
			t.Errorf("got %+v, want one item accepted, and the item at position 20 refused", r)
		}
		wantExists(t, shop, "i0", true)

		// Like any other write of items, a sync does not create its collection.
		k.Collection += " that does not exist"
		r = d.run(t, syncOf(t, k, products(0, 2)...))
		wantError(t, r, "RefusedError", "none")
		if !strings.Contains(r.Message, string(api.CodeUnknownCollection)) {
			t.Errorf("the message lacks the code: %s", r.Message)
		}
	})
}

// During an upgrade, a member refuses a withdrawal in an acknowledgement, or ends the stream because of it.
func (b bed) syncWithRefusedWithdrawal(t *testing.T) {
	unknownField := api.LineRefusal{Line: 1, Code: api.CodeBadRequest, Detail: "keep_activity: unknown field"}
	responses := map[api.Code][]any{
		api.CodeBadRequest:        {api.Ack{Acked: 1, Refused: []api.LineRefusal{unknownField}}, api.StreamEnd{Done: true, Acked: 1}},
		api.CodeCapabilityMissing: {api.StreamEnd{Problem: api.NewProblem(api.CodeCapabilityMissing, "finalize the upgrade")}},
	}

	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		k.MaxMissing = new(1.0)
		for code, lines := range responses {
			k.Endpoints = []string{b.plain.proxy(t, 0, "/ingest", func(_ int, w http.ResponseWriter, _ forwarder) {
				w.Header().Set(api.HeaderMember, "a")
				w.Header().Set("Content-Type", api.NDJSONType)
				for _, line := range lines {
					_ = json.NewEncoder(w).Encode(line) // The client's report shows a failure.
				}
			})}

			r := d.run(t, syncOf(t, k))
			wantError(t, r, "ProblemError", "none")
			if !strings.Contains(r.Message, string(code)) {
				t.Errorf("the message lacks %s: %s", code, r.Message)
			}
			wantExists(t, shop, "i0", true)
		}
	})
}

// The withdrawal is applied three times: its first response is lost, and its second is empty.
func (b bed) syncWithLostResponses(t *testing.T) {
	b.each(t, b.plain, api.Schema{}, func(t *testing.T, d driver, shop *collection, k task) {
		_, err := shop.AddSignals(patient(t), signalsOf(k, 0, 3))
		must(t, err)

		lossy := b.plain.proxy(t, 1, "/ingest", func(n int, w http.ResponseWriter, forward forwarder) {
			response := forward()
			switch n {
			case 1:
				hangUp()
			case 2:
				response.Header().Del("Content-Length")
				response.Body.Reset()
			}
			response.sendTo(w)
		})
		k.Endpoints, k.MaxMissing = []string{deadEndpoint(t), lossy}, new(1.0)
		wantCounts(t, d.run(t, syncOf(t, k)), counts{Withdrawn: 1})

		wantCounts(t, d.run(t, syncOf(t, k, `{"id":"i0"}`)), counts{Created: 1})
		wantViews(t, shop, "i0", 3)
	})
}
