package httpd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/ops"
)

// verbGrace is what a verb's answer may take beyond the time that the verb was given: members confirm
// what it did, and the answer travels.
const verbGrace = api.MaxPromoteConfirmationMS*time.Millisecond + time.Second

func decodePromote(body []byte) (api.PromoteRequest, error) {
	req := api.PromoteRequest{TimeoutMS: api.DefaultPromoteTimeoutMS}
	if err := record.Object(body, &req); err != nil {
		return req, err
	}
	return req, checkCommand("region", req.Region, "the name of the member that should lead", req.TimeoutMS, api.MinPromoteTimeoutMS, api.MaxPromoteTimeoutMS)
}

// checkCommand checks what all commands about a member have: its name, which is in field, and a timeout in milliseconds.
func checkCommand(field, name, what string, timeout, least, most int64) error {
	if name == "" {
		return api.BadField(field, "is missing: %s", what)
	}
	if limit := min(max(timeout, least), most); timeout != limit {
		return api.BadField("timeout_ms", "%d is not between %d and %d", timeout, least, most).Exceeds(float64(timeout), float64(limit), "ms")
	}
	return nil
}

// commands serves what operators do.
type commands struct {
	*forwarder
	ops *ops.Ops
}

// postPromote transfers the leadership. It runs on the leader; without a known leader it runs on the member that is
// to lead, which then campaigns.
func (s *commands) postPromote(w http.ResponseWriter, r *request) error {
	req, err := decodePromote(r.body)
	if err != nil {
		return err
	}
	r.within = time.Duration(req.TimeoutMS)*time.Millisecond + verbGrace
	if err := extend(w, r.within); err != nil {
		return err
	}
	run := func(w http.ResponseWriter, r *request) error {
		started, err := s.ops.Promote(r.Context(), req)
		return s.answerVerb(w, r, started, err, req.NoWait)
	}
	if r.marked { // here or nowhere: ops knows which
		return run(w, r)
	}
	err = s.onLeader(w, r, run)
	if p, ok := errors.AsType[*api.Problem](err); ok && (p.Code == api.CodeNoLeader || p.Code == api.CodeLeaderUnreached) && p.Checks == nil {
		return s.onMember(w, r, req.Region, run)
	}
	return err
}

// answerVerb waits for an operation, unless noWait is set, and responds with its outcome. err is the error of
// starting it. If the caller's time is over, the response has the id under which the operation continues.
func (s *commands) answerVerb(w http.ResponseWriter, r *request, started *ops.Started, err error, noWait bool) error {
	if err != nil {
		return err
	}
	if noWait {
		op, err := started.Describe()
		if err != nil {
			return err
		}
		return writeJSON(w, http.StatusAccepted, op)
	}
	result, err := started.Wait(r.Context())
	if e, overdue := errors.AsType[*overdueError](err); overdue {
		p := api.NewProblem(api.CodeOutcomeUnknown, fmt.Sprintf("%v; operation %s is still running", e, started.ID()))
		p.Try = "tidalctl ops wait " + started.ID()
		return p
	}
	if err != nil {
		return err
	}
	p := s.self.Position()
	setReflected(w.Header(), p.Term, p.Applied)
	return writeJSON(w, http.StatusOK, result)
}

// getOperation returns an operation, whichever member ran it; to another member, only its own.
func (s *commands) getOperation(w http.ResponseWriter, r *request) error {
	find := s.ops.AskOperation
	if r.marked {
		find = func(_ context.Context, id string) (api.Operation, error) { return s.ops.Operation(id) }
	}
	op, err := find(r.Context(), r.PathValue("id"))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, op)
}

// getOperations returns the operations that this member began, newest first.
func (s *commands) getOperations(w http.ResponseWriter, _ *request) error {
	all, err := s.ops.Operations()
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, api.Operations{Operations: all})
}

// extend lets the answer of a verb take d instead of what any answer may. The request was read whole.
func extend(w http.ResponseWriter, d time.Duration) error {
	c := http.NewResponseController(w)
	if err := errors.Join(c.SetReadDeadline(time.Time{}), c.SetWriteDeadline(time.Now().Add(d+verbGrace))); err != nil {
		return fmt.Errorf("extend the deadlines of a request: %w", err)
	}
	return nil
}
