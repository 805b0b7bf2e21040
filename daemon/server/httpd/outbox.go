package httpd

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/ops"
)

// orLocal is h for a route that also accepts ack=local: then this member accepts the records without a leader.
func (s *writes) orLocal(kind string, h handler) handler {
	return func(w http.ResponseWriter, r *request) error {
		if r.params["ack"] != api.AckLocal {
			return h(w, r)
		}
		return s.take(w, r, kind)
	}
}

// take accepts records on this member, with or without a leader.
func (s *writes) take(w http.ResponseWriter, r *request, kind string) error {
	d := &record.Decoder{Principal: principal(r.Request)}
	array, err := s.decode(r, d, kind)
	if err != nil {
		return err
	}
	key, err := idempotencyKey(r.Request)
	if err != nil {
		return err
	}
	taken, err := s.data.Take(r.encodeWrite(&d.Out, key))
	if err != nil {
		return err
	}
	if !array && len(taken.Refused) > 0 {
		return refused(taken.Refused[0])
	}
	out := api.Taken{Ack: api.AckLocal, Accepted: taken.Accepted, Refused: []api.Refusal{}}
	if taken.ID.Seq != 0 {
		out.Origin, out.Sequence = new(taken.ID.Origin.String()), new(taken.ID.Seq)
	}
	for _, f := range taken.Refused {
		out.Refused = append(out.Refused, api.Refusal{Record: f.Record, Code: api.Code(f.Code), Detail: f.Detail})
	}
	w.Header()[api.HeaderAck] = []string{api.AckLocal}
	return writeJSON(w, http.StatusAccepted, out)
}

// postReconcile exchanges outboxes with the member that the body names.
func (s *commands) postReconcile(w http.ResponseWriter, r *request) error {
	var req api.ReconcileRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if req.Region == "" {
		return api.BadField("region", "is missing: the name of the member to exchange with")
	}
	if err := extend(w, api.ReconcileTimeoutMS*time.Millisecond); err != nil {
		return err
	}
	started, err := s.ops.Reconcile(r.Context(), req)
	err = s.answerVerb(w, r, started, err, false)
	if err != nil {
		return withoutResponse(req.Region, err, req.DryRun) // a dry run would have changed nothing
	}
	return nil
}

// seal stops or resumes accepting ack=local writes, for a leader that is removing this member.
func (s *commands) seal(w http.ResponseWriter, r *request) error {
	if !r.marked {
		return api.NewProblem(api.CodeUnauthorized, "this route is for members: it needs the peer credential")
	}

	var req ops.SealRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	sealed, err := s.ops.Seal(req)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, sealed)
}

// exchange is the other side of a reconcile. It responds with the outcome of the merge on one line, followed by its own snapshot.
func (s *commands) exchange(w http.ResponseWriter, r *request) error {
	out, held, err := s.mergeOutbox(w, r)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.WriteHeader(http.StatusOK)
	if err := json.NewEncoder(w).Encode(out); err == nil { // an error means that the caller is gone
		_ = outbox.WriteSnapshot(w, held)
	}
	return nil
}

// mergeOutbox takes a snapshot of this member's outbox, and then merges the snapshot in the body of r.
// It returns the outcome and the first snapshot.
func (s *commands) mergeOutbox(w http.ResponseWriter, r *request) (out api.Exchanged, held []command.Outbox, err error) {
	if !r.marked {
		return out, nil, api.NewProblem(api.CodeUnauthorized, "this route is for members: it needs the peer credential")
	}
	dry, err := r.params.flag("dry_run")
	if err != nil {
		return out, nil, err
	}
	if err := extend(w, api.ReconcileTimeoutMS*time.Millisecond); err != nil {
		return out, nil, err
	}
	held, limit, err := s.ops.Held()
	if err != nil {
		return out, nil, err
	}
	theirs, err := outbox.ReadSnapshot(r.Body, limit)
	if err != nil {
		return out, nil, bodyError(err)
	}
	merged, took, err := s.ops.Merge(theirs, dry)
	if err != nil {
		return out, nil, err
	}
	out = api.Exchanged{ElapsedMS: api.CeilMS(took), OpsApplied: merged.Ops}
	for _, origin := range merged.Forked {
		out.Forked = append(out.Forked, origin.String())
	}
	return out, held, nil
}
