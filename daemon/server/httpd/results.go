package httpd

import (
	"bytes"
	"math"
	"net/http"
	"sync"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
	"github.com/tidaldb/tidal/daemon/transport/accept"
)

// This file is a fast JSON encoder for feed and search results, whose output is identical to writeJSON's.
// Package json would validate every byte of the attributes, which are already stored in canonical form, and
// that costs more than finding the items. A jsontext.Encoder validates them too, and needs 5 to 10 times the CPU
// time for a page.

// maxPooledBytes is the largest buffer that is returned to the pool, so that rare large responses do not pin
// memory. A larger page is sent in chunks of about this size, to avoid holding it in memory twice.
const maxPooledBytes = 256 << 10

// answer is a response that is being encoded.
type answer struct{ bytes.Buffer }

var answers = sync.Pool{New: func() any { return &answer{} }}

func writeFeed(w http.ResponseWriter, feed api.FeedAnswer) error {
	results := feed.Results
	feed.Results = nil
	return writeResults(w, &feed, results, func(a *answer, r *api.FeedItem) bool {
		if r.Explanation != nil || !a.result(r.ID, r.Score, r.Attrs) {
			return false
		}
		a.addDistance(r.Distance)
		return true
	})
}

func writeFound(w http.ResponseWriter, found api.SearchAnswer) error {
	results := found.Results
	found.Results = nil
	return writeResults(w, &found, results, func(a *answer, r *api.SearchItem) bool {
		if r.Explanation != nil || len(r.Highlights)+len(r.Snippets) > 0 || !a.result(r.ID, r.Score, r.Attrs) {
			return false
		}
		a.addDistance(r.Distance)
		if r.Partial {
			a.Truncate(a.Len() - len("}"))
			a.WriteString(`,"partial":true}`)
		}
		return true
	})
}

// writeResults writes the JSON object rest with results spliced in. The first field of rest must be a nil
// "results". plain encodes one result, or returns false to fall back to package json.
func writeResults[T any](w http.ResponseWriter, rest any, results []T, plain func(*answer, *T) bool) error {
	if results == nil {
		return writeJSON(w, http.StatusOK, rest)
	}
	a := answers.Get().(*answer)
	a.Reset()
	a.WriteString(`{"results":[`)
	begun := false
	for i := range results {
		if a.Len() > maxPooledBytes {
			w.Header().Set("Content-Type", "application/json")
			begun = true
			if _, err := a.WriteTo(w); err != nil {
				return nil // The client has disconnected, or sent a HEAD request.
			}
		}
		if i > 0 {
			a.WriteByte(',')
		}
		if !plain(a, &results[i]) {
			if err := verbatim.Encode(&a.Buffer, &results[i]); err != nil {
				panic(err) // as in encodeJSON
			}
			a.Truncate(a.Len() - len("\n"))
		}
	}
	a.WriteByte(']')
	end := a.Len()
	if err := verbatim.Encode(&a.Buffer, rest); err != nil {
		panic(err)
	}
	body := a.Bytes()
	body = append(body[:end], body[end+len(`{"results":null`):]...)
	if begun {
		_, _ = w.Write(body) // an error means that the caller is gone
	} else {
		if r, ok := w.(*recorder); ok && !r.isBuffered() {
			accept.ExpectBody(r.request.Request, len(body))
		}
		writeBody(w, http.StatusOK, "application/json", body)
	}
	if a.Cap() <= maxPooledBytes {
		answers.Put(a)
	}
	return nil
}

// result encodes an item with only an id, a score and attributes. It returns false, writing nothing, if a
// value needs escaping or other special handling.
func (a *answer) result(id string, score float64, attrs []byte) bool {
	for i := range len(id) {
		if c := id[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	if len(attrs) == 0 || math.IsNaN(score) || math.IsInf(score, 0) {
		return false
	}
	b := append(append(a.AvailableBuffer(), `{"id":"`...), id...)
	b = jsontext.AppendFloat(append(b, `","score":`...), score, 64)
	a.Write(append(b, `,"attrs":`...))
	a.Write(attrs)
	a.WriteByte('}')
	return true
}

// addDistance adds a distance, which may be nil, to the result that was encoded last.
func (a *answer) addDistance(metres *float64) {
	if metres == nil {
		return
	}
	a.Truncate(a.Len() - len("}"))
	b := append(a.AvailableBuffer(), `,"distance":`...)
	b = jsontext.AppendFloat(b, *metres, 64)
	a.Write(append(b, '}'))
}
