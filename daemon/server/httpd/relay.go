package httpd

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// relayBytes is how much of a stream is sent to the leader at once, at most.
const relayBytes = 64 << 10

// relayStream passes a stream of records on to the leader, and its acknowledgements back, as they come. Errors are
// those of OnLeader: nothing of the stream was read then. After that, the last line says what went wrong.
func (s *writes) relayStream(w http.ResponseWriter, r *request, l proxy.Leader, in *streamBody) error {
	ctx, stop := s.router.Follow(r.Context(), l)
	defer stop()
	there, a, err := s.router.StreamTo(ctx, l, s.forwarded(r))
	if err != nil {
		return err
	}
	defer there.Close()
	if a.Status != http.StatusOK {
		relay(w, a)
		return nil
	}
	relayHeader(w.Header(), a.Header)
	ack, err := r.params.ack(s.ack)
	if err != nil {
		return err
	}

	body := bufio.NewReader(in)
	awaitBody(r, body)
	st := stream{s: s, w: w, control: http.NewResponseController(w), ack: ack}
	if st.open() != nil {
		return nil
	}
	if cause := in.cause(); cause != nil {
		// Nothing has reached the leader, so the outcome is known.
		st.end.Refused = new(uint64(0))
		st.finish(cause)
		r.note(st.end.Problem)
		return nil
	}

	in.idle = s.idle + 10*time.Second // the leader's clock runs out first
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		// Without its other methods, each side gets what there is as it comes.
		lines := unchangedScope{from: body, r: r, changed: in.interrupt}
		_, err := io.CopyBuffer(struct{ io.Writer }{there}, lines, make([]byte, relayBytes))
		if err == nil {
			err = there.CloseWrite()
		}
		if err != nil {
			there.Close()
		}
	}()
	st.relay(there, in)
	r.note(st.end.Problem)
	in.interrupt(errEnded)
	<-sent
	return nil
}

// relay passes lines on until the last one.
func (st *stream) relay(from io.Reader, in *streamBody) {
	acks := bufio.NewReader(from)
	for {
		line, err := acks.ReadBytes('\n')
		if err != nil {
			st.end.Problem = api.ProblemOf(err)
			cause := in.cause()
			if moved, ok := errors.AsType[*proxy.MovedError](err); ok {
				cause = moved
			}
			if cause != nil {
				st.end.Problem.Detail = cause.Error() + "; some of the unacknowledged lines may have been applied"
			}
			_ = st.write(st.end)
			return
		}
		var seen struct { // an acknowledgement, or the end
			api.StreamEnd
			Index uint64 `json:"index"`
		}
		if err := json.Unmarshal(line, &seen); err == nil {
			st.end.Acked, st.end.Problem = seen.Acked, seen.Problem
			st.s.data.Shards.Acknowledged(st.ack, seen.Index)
		}
		if writePieces(st.w, line) != nil || st.control.Flush() != nil {
			return
		}
		if seen.Done || seen.Problem != nil {
			return
		}
	}
}
