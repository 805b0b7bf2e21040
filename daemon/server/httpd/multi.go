package httpd

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/transport/accept"
)

// This file implements POST /multi. The call is authenticated once, and its reads share its deadline and its memory budget.
// Otherwise each read is treated like a request to its own route: it passes the same checks, runs the same handler, and is
// counted under that route, so that a failure inside a 200 response still reaches the metrics and the audit log.

const pathMulti = "/multi"

// multiRoutesOf returns the rows of routes that a read in POST /multi can name.
func (s *Server) multiRoutesOf(routes []route) map[string]*countedRoute {
	named := map[string]*countedRoute{}
	for _, rt := range routes {
		switch rt.method + " " + rt.path {
		case "POST /search":
			named[api.RouteSearch] = s.counted(rt)
		case "GET /feed":
			named[api.RouteFeed] = s.counted(rt)
		}
	}
	return named
}

// checkMulti refuses to relay a call. The other member would neither check nor charge its reads, because it trusts the
// relaying member to have done so.
func checkMulti(r *request) error {
	if targetOf(r.Request) != "" {
		return notAllowed("POST %s cannot be sent through %sNAME; send it to that member, or relay each read", pathMulti, api.PathRelay)
	}
	return nil
}

// multiRead is one read of a call, with its buffered response.
type multiRead struct {
	recorder
	response bufferedResponse
	err      error
}

func (s *Server) postMulti(w http.ResponseWriter, call *request) error {
	asked, err := multiReadsOf(call.body)
	if err != nil {
		return err
	}
	if _, err := call.params.read(); err != nil {
		return err
	}

	// The reads run concurrently, so that one that waits for a shard or for the index does not use up the others' time. The
	// budget still limits how many of them compute at once.
	reads := make([]multiRead, len(asked))
	var running sync.WaitGroup
	for i := range asked {
		var overRate error
		if i > 0 { // The call itself has paid for the first read.
			overRate = s.rates.admit(call.seen.Key, time.Now())
		}

		run := func() { s.runMultiRead(&reads[i], call, asked[i], overRate) }
		if i < len(asked)-1 {
			running.Go(run)
		} else {
			run()
		}
	}
	running.Wait()

	for i := range reads {
		if reads[i].err != nil {
			s.releaseClient(w, call, reads[i].err)
		}
	}
	writeMulti(w, call, reads)
	return nil
}

// multiReadsOf decodes the body of a call. It leaves each read's parameters for that read to decode.
func multiReadsOf(body []byte) ([]api.MultiRead, error) {
	var call api.MultiRequest
	const example = `{"requests":[{"route":"search","params":{"q":"boots"}}]}`
	if err := record.Object(body, &call); err != nil {
		p := api.ProblemOf(err)
		p.Detail += "; a call looks like " + example
		return nil, p
	}

	switch n := len(call.Requests); {
	case call.Requests == nil:
		return nil, api.BadField("requests", "is missing; a call looks like %s", example)
	case n > api.MaxMultiRequests:
		return nil, api.BadField("requests", "has %d requests, limit %d", n, api.MaxMultiRequests).Exceeds(float64(n), api.MaxMultiRequests, "requests")
	}
	return call.Requests, nil
}

// runMultiRead fills read with the response to asked, or with refusal if that is not nil.
func (s *Server) runMultiRead(read *multiRead, call *request, asked api.MultiRead, refusal error) {
	w := &read.recorder
	w.ResponseWriter = &read.response
	read.response.header = http.Header{api.HeaderRequestID: {call.seen.ID}}

	rt := s.multiRoutes[asked.Route]
	if rt == nil {
		writeProblem(w, api.BadField("route", "%s is not one of %s, %s", quoted(asked.Route), api.RouteSearch, api.RouteFeed))
		return
	}

	// finish panics again if a handler has panicked in the middle of its response. Nothing has been sent yet, and on this
	// goroutine the panic would end the process.
	defer func() {
		if recover() != nil {
			w.status = 0
			read.response.Reset()
			writeProblem(w, errPanicked())
		}
	}()

	w.request = *call
	r := &w.request
	r.Request = call.WithContext(call.Context()) // a shallow copy
	r.Method = rt.method
	r.URL = &url.URL{Path: rt.path}
	r.seen.Route = rt.name
	defer s.finish(rt, w, time.Now())

	read.err = s.serveMultiRead(w, rt.route, asked.Params, refusal)
	if read.err != nil {
		writeProblem(w, s.failed(rt, r, read.err))
	}
}

// serveMultiRead checks and runs one read, whose parameters are the JSON object params.
func (s *Server) serveMultiRead(w *recorder, rt route, params []byte, refusal error) error {
	r := &w.request
	r.body = params
	if len(params) == 0 {
		r.body = []byte("{}")
	}

	// Decoding comes first, so that even a refused read is counted under its collection.
	handle := rt.handle
	var malformed error
	if rt.method == http.MethodPost {
		_, malformed = r.searchBody()
	} else {
		var lists *api.SearchRequest
		lists, malformed = r.adoptFeedBody()
		handle = func(w http.ResponseWriter, r *request) error { return s.reads.feed(w, r, lists) }
	}
	if malformed != nil && r.body[0] != '{' {
		malformed = api.ProblemOf(malformed).At("params")
	}
	if err := cmp.Or(refusal, malformed); err != nil {
		return err
	}

	checkScope, err := guardFor(r, rt)
	if err != nil {
		return err
	}
	if err := s.checkTarget(r, checkScope); err != nil {
		return err
	}
	return handle(w, r)
}

// writeMulti writes an api.MultiAnswer. It splices the bodies in, because package json would parse them again.
func writeMulti(w http.ResponseWriter, call *request, reads []multiRead) {
	pieces := [][]byte{[]byte(`{"responses":[`)}
	separator := ""
	for i := range reads {
		head := fmt.Appendf(nil, `%s{"status":%d,"body":`, separator, reads[i].status)
		pieces = append(pieces, head, bytes.TrimSuffix(reads[i].response.Bytes(), []byte("\n")), []byte("}"))
		separator = ","
	}
	pieces = append(pieces, []byte("]}\n"))

	size := 0
	for _, piece := range pieces {
		size += len(piece)
	}
	if size <= maxPooledBytes { // A small response takes one system call. A large one is not worth copying.
		pieces = [][]byte{bytes.Join(pieces, nil)}
		accept.ExpectBody(call.Request, size)
	}

	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(size))
	for _, piece := range pieces {
		if _, err := w.Write(piece); err != nil {
			return // The client has disconnected.
		}
	}
}

// bufferedResponse is an http.ResponseWriter that keeps the body. The recorder around it keeps the status.
type bufferedResponse struct {
	bytes.Buffer
	header http.Header
}

func (b *bufferedResponse) Header() http.Header { return b.header }

func (b *bufferedResponse) WriteHeader(int) {}

// isBuffered reports whether r is a read of POST /multi, whose response does not go to the connection.
func (r *recorder) isBuffered() bool {
	_, ok := r.ResponseWriter.(*bufferedResponse)
	return ok
}
