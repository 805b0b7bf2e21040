//go:build soak

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/testenv/compat"
)

// refusedWrites has a request for each refusal that a client can cause, with the code that it gets. COLLECTION stands for a
// replicated collection and for a sharded one. Some of them never reach the log; they are here because a version that let them
// pass would store its own wording.
var refusedWrites = []struct {
	request, body string
	code          api.Code
}{
	{"POST /items", `{"collection":"COLLECTION","id":"heat","year":"1995"}`, api.CodeAttributeMismatch},
	{"POST /items", `[{"collection":"COLLECTION","id":"kept"},{"collection":"COLLECTION","id":"heat","year":true}]`, api.CodeAttributeMismatch},
	{"POST /items", `{"collection":"no \"COLLECTION\" é","id":"heat"}`, api.CodeUnknownCollection},
	{"POST /items", `{"collection":"COLLECTION","id":""}`, api.CodeBadRequest},
	{"POST /signals", `{"collection":"COLLECTION","item":"heat","signal":"sneeze"}`, api.CodeUnknownSignal},
	{"POST /signals", `{"collection":"COLLECTION","item":"heat","signal":"view","weight":2000000}`, api.CodeBadRequest},
	{"POST /embeddings", `{"collection":"COLLECTION","item":"heat","vector":[1,2,3]}`, api.CodeDimensionMismatch},
	{"POST /hardnegs", `{"collection":"no COLLECTION","item":"heat","user":"u1","op":"hide"}`, api.CodeUnknownCollection},
	{"POST /ingest", `{"kind":"item","key":"KEY","collection":"COLLECTION","id":"heat","year":[]}` + "\n", api.CodeAttributeMismatch},
	{"PUT /collections/COLLECTION", `{"dimension":3}`, api.CodeSchemaInUse},
	{"PUT /collections/COLLECTION", `{"half_life":"1ms"}`, api.CodeBadRequest},
	{"PUT /collections/COLLECTION", `{"search":{"language":"klingon"}}`, api.CodeBadRequest},
	{"PUT /collections/COLLECTION", `{"search":{"fields":{"title":101}}}`, api.CodeBadRequest},
}

// refusals sends writes that are refused to a cluster whose members may run two versions.
type refusals struct {
	c       *Cluster
	release string
	rounds  int
}

// send sends every refused write with a new idempotency key, and repeats those of the round before. It fails the test unless the
// members then have equal states.
func (r *refusals) send() {
	c := r.c
	c.t.Helper()
	for name, sharded := range map[string]bool{"typed": false, "typed-parts": true} {
		if r.rounds == 0 {
			c.Until("the collection "+name, func() error {
				schema := jsonObject{"sharded": sharded, "dimension": 2, "attributes": jsonObject{"year": "number"}}
				_, err := c.Do(http.MethodPut, c.Members[0], "/collections/"+name, schema, nil)
				return err
			})
		}
		for round := max(r.rounds-1, 0); round <= r.rounds; round++ {
			for i, w := range refusedWrites {
				key := fmt.Sprint(name, "-", round, "-", i)
				fill := strings.NewReplacer("COLLECTION", name, "KEY", key)
				r.expect(c.Members[(i+r.rounds)%len(c.Members)], fill.Replace(w.request), key, fill.Replace(w.body), w.code)
			}
		}
		r.expect(c.Members[0], "POST /items", name+"-0-0", `{"id":"another request"}`, api.CodeKeyMismatch)
		if r.release != compat.Release010 { // which has no sources
			r.loadRefusedLine(name)
		}
	}
	r.rounds++
	expectEqualStates(c)
}

// expect repeats a request until its response has the code, with a detail.
func (r *refusals) expect(m api.DevMember, request, key, body string, code api.Code) {
	r.c.t.Helper()
	r.c.Until(fmt.Sprintf("%s %s to be refused with %s", request, body, code), func() error {
		response, err := r.c.sendText(m, request, key, body)
		if err == nil && (!strings.Contains(response, `"`+string(code)+`"`) || !strings.Contains(response, `"detail":"`) || strings.Contains(response, `"detail":""`)) {
			err = errors.New(response)
		}
		return err
	})
}

// loadRefusedLine advances a source by a line that the state refuses, and expects every member to have all such lines.
func (r *refusals) loadRefusedLine(collection string) {
	c := r.c
	c.t.Helper()
	for _, m := range c.Members {
		c.Until("the refused lines of a source at "+m.Name, func() error {
			path := "/sources/lines?collection=" + collection
			// A repetition is refused, because the source has moved.
			if _, err := c.sendText(m, fmt.Sprint("POST ", path, "&from=", r.rounds), "", `{"kind":"item","id":"heat","year":"1995"}`); err != nil {
				return err
			}
			var source api.Source
			if err := c.Get(m, path+"&consistency=linearizable", &source); err != nil {
				return err
			}
			explained := 0
			for _, line := range source.LatestRefusals {
				if strings.Contains(line.Detail, `"year"`) {
					explained++
				}
			}
			if explained != r.rounds+1 {
				return fmt.Errorf("it has %+v after %d lines", source.LatestRefusals, r.rounds+1)
			}
			return nil
		})
	}
}

// sendText sends a request such as "POST /items" with a body as it is, and returns the body of any response. A stream has its
// idempotency keys in its lines, and a PUT takes none.
func (c *Cluster) sendText(m api.DevMember, request, key, body string) (string, error) {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, m.HTTP+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if key != "" && method == http.MethodPost && path != "/ingest" {
		req.Header.Set("Idempotency-Key", key)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return "", err
	}
	response, err := io.ReadAll(resp.Body)
	return string(response), errors.Join(err, resp.Body.Close())
}

// expectEqualStates has the members compare their states and their copies of shards. It also fails the test if a member was
// quarantined since its start, because a reseed makes the states equal again.
func expectEqualStates(c *Cluster) {
	c.t.Helper()
	c.Until("the members to compare their states", func() error {
		var v api.Verified
		if _, err := c.Do(http.MethodPost, c.Members[0], "/cluster/verify", api.VerifyRequest{}, &v); err != nil {
			return err
		}
		text, _ := json.Marshal(v) // only for messages
		if v.Differs {
			c.t.Fatalf("the states differ: %s", text)
		}
		if !v.OK {
			return errors.New(string(text))
		}
		return nil
	})
	for _, m := range c.Members {
		for _, e := range events(c, m.Name) {
			if e.Kind == string(journal.KindQuarantined) {
				c.t.Fatalf("%s was quarantined: %s", m.Name, e.Text)
			}
		}
	}
}
