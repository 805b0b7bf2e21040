package httpd

import (
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/status/vitals"
)

// recordVitals counts a client request that reads or writes data. It skips forwarded requests, which the
// forwarding member has counted.
func recordVitals(to *vitals.Recorder, rt *route, response *recorder, took time.Duration) {
	o := outcomeOf(response.status)
	switch {
	case response.request.marked:
	case rt.path == pathIngest && o == vitals.Succeeded: // A stream records each of its parts.
	case rt.class == writeOnLeader, rt.class == declareOnLeader:
		to.Write(o, took)
	case rt.class == inRegion:
		to.Read(o, took)
	}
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
func (p *part) recordVitals(to *vitals.Recorder, err error) {
	switch {
	case err != nil:
		to.Write(outcomeOf(api.ProblemOf(err).Status), 0)
	case p.wait != nil:
		to.Write(vitals.Succeeded, time.Since(p.begun))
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
