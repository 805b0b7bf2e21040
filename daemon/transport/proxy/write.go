package proxy

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy/proxypb"
)

// Write is one write on its way into the log.
type Write struct {
	Data []byte // of a command.Builder, checked; it no longer changes
	// Ack is what to wait for: api.AckQuorum or api.AckLeader. A write with idempotency keys always
	// waits for the quorum: only applying it shows whether it is a repetition.
	Ack string
}

// Written is an acknowledged write.
type Written struct {
	// ID is its entry. Of a write that came before, under the same key, the entry of then.
	ID ident.EntryID
	// Ack is what is guaranteed: committed by a majority and applied on the leader, or durable in the
	// leader's log. With api.AckLeader it is not known what the state makes of the records: Created,
	// Version, Refused and Denied are zero.
	Ack     string
	Created bool   // an item or a collection was made that did not exist
	Version uint64 // of the schema that was declared
	Refused []command.Refusal
	// Denied says why nothing of the write was taken; nil: it was.
	Denied *command.Refusal
	// Replicated counts the other members that hold the write durably by now; Pending names those
	// that do not yet, in roster order.
	Replicated int
	Pending    []string
}

// Result is the outcome of one of several writes.
type Result struct {
	Written
	Err error // the others are zero; on its way between members it is an *api.Problem
}

// write has the member at addr, which must lead cluster, put writes into its log, within the time that given says.
// Errors as of Do. Its owner ends ctx afterwards.
func (c *Client) write(ctx context.Context, cluster, addr string, writes []Write, given time.Duration) ([]Result, error) {
	in := &proxypb.Writes{Cluster: cluster, TimeoutMs: uint64(max(given.Milliseconds(), 1)), Writes: make([]*proxypb.Write, len(writes))}
	in.MaxResultsBytes = peer.MaxMessageBytes
	for i, w := range writes {
		in.Writes[i] = &proxypb.Write{Data: w.Data, LeaderAck: w.Ack == api.AckLeader}
	}
	return c.sendWrites(ctx, addr, in)
}

// sendWrites is write for a request that is encoded.
func (c *Client) sendWrites(ctx context.Context, addr string, in *proxypb.Writes) ([]Result, error) {
	if failed := c.opts.Dialer.Pass(ctx, peer.Party{Addr: addr}); failed != nil {
		return nil, &UnreachedError{Addr: addr, Err: failed.Err}
	}

	writes := in.GetWrites()
	call, used, err := begin(ctx, c, addr, func(ctx context.Context, to proxypb.RequestsClient) (grpc.ServerStreamingClient[proxypb.Results], error) {
		return to.Write(ctx, in)
	})
	if err != nil {
		return nil, err
	}
	defer c.end(used)
	out, err := call.Recv()
	if err != nil {
		return nil, failed(ctx, addr, used.conn, call, err)
	}
	if len(out.GetResults()) != len(writes) {
		return nil, &LostError{Addr: addr, Err: fmt.Errorf("%d results of %d writes", len(out.GetResults()), len(writes))}
	}
	results := make([]Result, len(writes))
	for i, r := range out.GetResults() {
		results[i] = decodeResult(r)
	}
	return results, nil
}

// ProbeWrite sends no writes to the member at addr, on the path that forwarded writes take, and so finds out whether they
// would arrive. The request is longer by padding bytes. Errors as of Do.
func (c *Client) ProbeWrite(ctx context.Context, cluster, addr string, padding int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// Random bytes stay as long as they are in a tunnel that compresses.
	in := &proxypb.Writes{Cluster: cluster, TimeoutMs: uint64(time.Second.Milliseconds()), Padding: make([]byte, padding)}
	_, _ = rand.Read(in.Padding) // It never fails.

	_, err := c.sendWrites(ctx, addr, in)
	return err
}

// Write puts the writes of another member into the log.
func (s *Server) Write(in *proxypb.Writes, call grpc.ServerStreamingServer[proxypb.Results]) (err error) {
	defer abort(&err)
	ctx, cancel := context.WithTimeout(call.Context(), time.Duration(in.GetTimeoutMs())*time.Millisecond)
	defer cancel()
	if err := peer.Silence(ctx, s.opts.Faults, peer.CallerName(ctx)); err != nil {
		return err
	}
	writes := make([]Write, len(in.GetWrites()))
	for i, w := range in.GetWrites() {
		writes[i] = Write{Data: w.GetData(), Ack: api.AckQuorum}
		if w.GetLeaderAck() {
			writes[i].Ack = api.AckLeader
		}
	}
	results, err := s.opts.Write(ctx, in.GetCluster(), writes)
	if err != nil {
		return peer.Refuse(call, peer.ReasonNotServing, err.Error())
	}
	fitResults(results, int(min(in.GetMaxResultsBytes(), peer.MaxMessageBytes)))
	out := &proxypb.Results{Results: make([]*proxypb.Result, len(results))}
	for i := range results {
		out.Results[i] = encodeResult(&results[i])
	}
	return call.Send(out)
}

func encodeResult(r *Result) *proxypb.Result {
	if r.Err != nil {
		text, err := json.Marshal(r.Err)
		if err != nil {
			panic(err) // a type of our own
		}
		return &proxypb.Result{Problem: text}
	}
	out := &proxypb.Result{
		Term: r.ID.Term, Index: r.ID.Index, LeaderAck: r.Ack == api.AckLeader, Created: r.Created, Version: r.Version,
		Replicated: uint32(r.Replicated), Pending: r.Pending,
	}
	for _, f := range r.Refused {
		out.Refused = append(out.Refused, encodeRefusal(f))
	}
	if r.Denied != nil {
		out.Denied = encodeRefusal(*r.Denied)
	}
	return out
}

func decodeResult(r *proxypb.Result) Result {
	if text := r.GetProblem(); len(text) > 0 {
		p := &api.Problem{}
		if err := json.Unmarshal(text, p); err != nil {
			return Result{Err: api.NewProblem(api.CodeOutcomeUnknown, "invalid response of the leader: "+err.Error())}
		}
		return Result{Err: p}
	}
	out := Result{Written: Written{
		ID: ident.EntryID{Term: r.GetTerm(), Index: r.GetIndex()}, Ack: api.AckQuorum, Created: r.GetCreated(), Version: r.GetVersion(),
		Replicated: int(r.GetReplicated()), Pending: r.GetPending(),
	}}
	if r.GetLeaderAck() {
		out.Ack = api.AckLeader
	}
	for _, f := range r.GetRefused() {
		out.Refused = append(out.Refused, decodeRefusal(f))
	}
	if d := r.GetDenied(); d != nil {
		out.Denied = new(decodeRefusal(d))
	}
	return out
}

func encodeRefusal(f command.Refusal) *proxypb.Refusal {
	return &proxypb.Refusal{Record: uint32(f.Record), Code: f.Code, Detail: f.Detail}
}

func decodeRefusal(f *proxypb.Refusal) command.Refusal {
	return command.Refusal{Record: int(f.GetRecord()), Code: f.GetCode(), Detail: f.GetDetail()}
}

// notLeader reports whether a member refused a write because it does not lead.
func notLeader(err error) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && p.Code == api.CodeNotLeader
}
