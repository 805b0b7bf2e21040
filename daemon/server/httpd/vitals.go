package httpd

import (
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/server/status/failures"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/status/vitals"
)

// recordVitals counts a request that reads or writes data. A forwarded request only counts towards the leader's
// timeouts, because the forwarding member counts it for its client.
func recordVitals(self *status.Self, rt *route, response *recorder, took time.Duration) {
	o := outcomeOf(response.status)
	forwarded := response.request.marked
	switch {
	case rt.path == pathIngest && o == vitals.Succeeded: // A stream records each of its parts.
	case rt.class == writeOnLeader, rt.class == declareOnLeader:
		recordWrite(self, o, failures.Write{Code: response.request.seen.Code, Took: took, Forwarded: forwarded})
	case rt.class == inRegion && !forwarded:
		self.Vitals().Read(o, took)
	}
}

func recordWrite(self *status.Self, o vitals.Outcome, w failures.Write) {
	if !w.Forwarded {
		self.Vitals().Write(o, w.Took)
	}

	w.Failed = o == vitals.Failed
	self.Failures().Add(w)
}

func outcomeOf(status int) vitals.Outcome {
	switch {
	case status >= http.StatusInternalServerError, status == http.StatusTooManyRequests:
		return vitals.Failed
	case status >= http.StatusBadRequest:
		return vitals.Refused
	}
	return vitals.Succeeded
}

// recordVitals counts a part of a stream as one write that ended with err.
func (p *part) recordVitals(self *status.Self, err error) {
	switch {
	case err != nil:
		problem := api.ProblemOf(err)
		w := failures.Write{Code: problem.Code}
		if p.wait != nil {
			w.Took = time.Since(p.begun)
		}
		recordWrite(self, outcomeOf(problem.Status), w)
	case p.wait != nil:
		recordWrite(self, vitals.Succeeded, failures.Write{Took: time.Since(p.begun)})
	}
}

func (p params) seconds() (int, error) {
	n, err := p.uint("seconds", api.VitalsSeconds, 1, api.VitalsSeconds)
	return int(n), err
}

// getVitals returns the series of the cluster and of all members.
func (s *reports) getVitals(w http.ResponseWriter, r *request) error {
	seconds, err := r.params.seconds()
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, s.cluster.Vitals(r.Context(), seconds))
}

// getSamples serves this member's samples to a peer.
func (s *reports) getSamples(w http.ResponseWriter, r *request) error {
	if !r.marked {
		return noRoute(r)
	}
	seconds, err := r.params.seconds()
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, s.self.LocalWithSamples(seconds))
}
