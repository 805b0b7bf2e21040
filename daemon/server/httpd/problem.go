package httpd

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// quoted repeats what a caller sent, shortened, in quotation marks.
func quoted(s string) string { return strconv.Quote(api.Shortened(s)) }

func writeProblem(w http.ResponseWriter, p *api.Problem) {
	h := w.Header()
	if p.RetryAfterMS > 0 {
		seconds := (time.Duration(p.RetryAfterMS)*time.Millisecond + time.Second - 1) / time.Second
		h.Set("Retry-After", strconv.Itoa(int(seconds)))
	}
	if p.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", "Bearer")
	}
	sent := *p // Requests may share p.
	sent.RequestID = h.Get(api.HeaderRequestID)
	writeBody(w, p.Status, api.ProblemType, encodeJSON(&sent))
}

func writeJSON(w http.ResponseWriter, status int, v any) error {
	body := encodeJSON(v)
	if err := hold(w, len(body)); err != nil {
		return err
	}
	writeBody(w, status, "application/json", body)
	return nil
}

// encodeJSON returns v as JSON, one line. Every v is one of our own types: none can fail to encode.
func encodeJSON(v any) []byte {
	var b bytes.Buffer
	if err := verbatim.Encode(&b, v); err != nil {
		panic(err) // answered as internal
	}
	return b.Bytes()
}

func writeBody(w http.ResponseWriter, status int, mediaType string, body []byte) {
	h := w.Header()
	h["Content-Type"] = []string{mediaType}
	h["Content-Length"] = []string{strconv.Itoa(len(body))}
	w.WriteHeader(status)
	_, _ = w.Write(body) // an error means that the caller is gone
}
