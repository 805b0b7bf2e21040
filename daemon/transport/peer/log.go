package peer

import (
	"context"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

const (
	// LogReplyBytes is the approximate size limit of a LogReply. A single larger entry is sent whole.
	LogReplyBytes = 4 << 20
	// readLogTimeout is long enough for a full reply on a 1 Mbit/s link.
	readLogTimeout = time.Minute
)

// LogRequest requests a member's applied log entries in (After, Upto]. Send a zero range to find out where
// its log starts.
type LogRequest struct {
	Hello       Hello
	After, Upto uint64
}

// LogReply holds a prefix of the requested entries.
type LogReply struct {
	// Prev is the entry that precedes Entries. Its index is greater than LogRequest.After if the start of the
	// range has been compacted.
	Prev ident.EntryID
	// Entries is empty if the range contains no applied entries after Prev.
	Entries []*pb.Entry
	// Voids holds the encoded void records for Entries, by index.
	Voids map[uint64][]byte
}

// ReadLog fetches log entries from the member at addr. Errors are of type *ConnectError, including when its
// version does not support the call.
func (n *Network) ReadLog(ctx context.Context, addr string, r LogRequest) (LogReply, error) {
	request := &peerpb.LogRequest{Hello: encodeHello(r.Hello), After: r.After, Upto: r.Upto}
	p, err := call(ctx, n.dialer, addr, readLogTimeout, peerpb.PeerClient.ReadLog, request)
	if err != nil {
		return LogReply{}, err
	}
	if err := n.opts.Faults.Cut(Party{Addr: addr}); err != nil {
		return LogReply{}, &ConnectError{Addr: addr, Failure: FailureFault, Err: err}
	}
	reply := LogReply{Prev: ident.EntryID{Term: p.GetPrevTerm(), Index: p.GetPrevIndex()}, Entries: p.GetEntries(), Voids: map[uint64][]byte{}}
	for _, v := range p.GetVoids() {
		reply.Voids[v.GetIndex()] = v.GetRecord()
	}
	return reply, nil
}

// ReadLog passes a peer's request to Options.Snapshots.
func (s *server) ReadLog(ctx context.Context, p *peerpb.LogRequest) (*peerpb.LogReply, error) {
	hello, err := caller(ctx, p.GetHello())
	if err != nil {
		return nil, err
	}
	if s.net.opts.Snapshots == nil {
		return nil, status.Error(codes.Unimplemented, "this member serves no log")
	}
	if err := s.net.opts.Faults.Cut(Party{ID: hello.Member, Name: hello.Name}); err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	reply, err := s.net.opts.Snapshots.ReadLog(ctx, LogRequest{Hello: hello, After: p.GetAfter(), Upto: p.GetUpto()})
	if err != nil {
		return nil, unaryError(ctx, err)
	}
	out := &peerpb.LogReply{PrevTerm: reply.Prev.Term, PrevIndex: reply.Prev.Index, Entries: reply.Entries}
	for _, index := range slices.Sorted(maps.Keys(reply.Voids)) {
		out.Voids = append(out.Voids, &peerpb.VoidRecord{Index: index, Record: reply.Voids[index]})
	}
	return out, nil
}
