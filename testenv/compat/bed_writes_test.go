//go:build soak

package compat

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

const itemsOfCollection = 80

func (a *author) createCollection() {
	search := document{"language": pick(a.Rand, "english", "german", "none"), "synonyms": document{"pot": []string{"kettle", "teapot"}}}
	if a.chance(50) {
		search["fields"] = searchedFields()
	}
	a.createCollectionWith(document{"search": search, "sharded": a.chance(30), "attributes": document{"in_stock": "bool"}, "like_min_users": 1})
}

// createCollectionWith also writes the first items, because an upgrade may give an empty collection the latest analysis.
func (a *author) createCollectionWith(settings document) {
	c := &collection{name: a.newName("c"), items: a.drawItems(0, itemsOfCollection)}
	a.collections = append(a.collections, c)
	items := inCollection(c.name, c.items)

	var signals []document
	for range 30 {
		signals = append(signals, document{"collection": c.name, "item": a.anyValue(c, "id"), "signal": "view", "user": fmt.Sprint("u", a.IntN(5))})
	}

	a.add(step{text: fmt.Sprintf("PUT /collections/%s %s, with items and signals", c.name, toJSON(settings)), do: func(s *side) outcome {
		if declared := s.request(http.MethodPut, "/collections/"+c.name, settings); declared.refusal != "" {
			return declared.outcome()
		}
		if written := s.request(http.MethodPost, "/items", items); written.refusal != "" {
			return written.outcome()
		}
		return s.request(http.MethodPost, "/signals", signals).outcome("accepted", "refused")
	}})
}

func inCollection(name string, items []document) (records []document) {
	for _, item := range items {
		record := maps.Clone(item)
		record["collection"] = name
		records = append(records, record)
	}
	return records
}

// writeItems replaces or adds some items, changes a part of one, and deletes one.
func (a *author) writeItems() {
	c := a.anyCollection()
	items := a.drawItems(a.IntN(itemsOfCollection), pick(a.Rand, 1, 5, 40))
	c.items = append(c.items, items...)

	a.addRequest(http.MethodPost, "/items", inCollection(c.name, items))
	a.addRequest(http.MethodPatch, fmt.Sprintf("/items/%s?collection=%s", items[0]["id"], c.name), document{"body": a.drawBody(), "rating": nil})
	a.addRequest(http.MethodDelete, "/items/"+a.anyValue(c, "id")+"?collection="+c.name, nil)
}

// addRequest adds a request that must succeed.
func (a *author) addRequest(method, path string, body any) {
	a.add(step{text: fmt.Sprintf("%s %s %.300s", method, path, toJSON(body)), do: func(s *side) outcome {
		return s.request(method, path, body).outcome("accepted", "refused")
	}})
}

// searchDuringSync searches with a token while a catalogue is written again. Each lamp matches before and after, so every complete
// response has all of them, however the requests interleave.
func (a *author) searchDuringSync() {
	name := a.newName("synced")
	catalogue := func(prefix, title string, count, stock int) (items []document) {
		for i := range count {
			var words []string
			for range 60 {
				words = append(words, fmt.Sprintf("w%x", a.IntN(5000)))
			}
			items = append(items, document{"collection": name, "id": fmt.Sprint(prefix, i), "title": title, "stock": stock, "text": strings.Join(words, " ")})
		}
		return items
	}

	a.addRequest(http.MethodPut, "/collections/"+name, document{})
	a.addRequest(http.MethodPost, "/items", catalogue("lamp", "Brass lamp", 300, 1))

	// The new items keep the search waiting while the lamps are written.
	added, synced := catalogue("new", "Rug", 3000, 1), catalogue("lamp", "Brass lamp", 300, 2)
	scope := api.Scope{Collections: []string{name}, Filter: "stock>0"}
	path := "/search?q=lamp&typos=false&limit=1000&fields=&require=complete&collection=" + name

	a.add(step{text: "GET " + path + " with a token, while its items are written", do: func(s *side) outcome {
		s.awaitIndex(name)
		token := s.token(scope)
		for batch := range slices.Chunk(added, 1000) {
			if written := s.request(http.MethodPost, "/items", batch); written.refusal != "" {
				return written.outcome()
			}
		}

		var page reply
		var err error
		sent := make(chan struct{})
		markSent := sync.OnceFunc(func() { close(sent) })
		var reader sync.WaitGroup
		reader.Go(func() {
			defer markSent()
			ctx := httptrace.WithClientTrace(s.t.Context(), &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { markSent() }})
			page, err = s.requestOnce(ctx, token, http.MethodGet, path, nil)
		})

		<-sent
		written := s.request(http.MethodPost, "/items", synced)
		reader.Wait()
		if written.refusal != "" {
			return written.outcome()
		}

		if err != nil {
			page = s.requestAs(token, http.MethodGet, path, nil)
		}
		return outcome{Refusal: page.refusal, Detail: page.detail, Matches: slices.Sorted(slices.Values(idsOf(page.body)))}
	}})
	a.addRequest(http.MethodDelete, "/collections/"+name, nil)
}
