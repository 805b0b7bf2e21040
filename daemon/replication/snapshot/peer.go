package snapshot

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// PeerSource adapts a function that requests snapshots from another member to Source. The function must
// fill in the request's Hello.
type PeerSource func(context.Context, peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error)

// Open implements Source.
func (s PeerSource) Open(ctx context.Context, r Request) (Header, Stream, error) {
	h, stream, err := s(ctx, peer.SnapshotRequest{
		Group: r.Group, From: r.From, Always: r.Always, Least: r.Least, Have: r.Have, Resume: peer.SnapshotCursor(r.Resume), Room: r.Room,
	})
	if err != nil {
		return Header{}, nil, err
	}
	header := Header{
		Needed: h.Needed, Term: h.Term, Manifest: h.Manifest, From: Cursor(h.From), LogFrom: h.LogFrom, TooLarge: h.TooLarge,
	}
	if stream == nil {
		return header, nil, nil
	}
	return header, peerChunks{stream}, nil
}

// peerChunks adapts a peer.SnapshotStream to Stream.
type peerChunks struct{ *peer.SnapshotStream }

// Next implements Stream.
func (c peerChunks) Next() (Chunk, error) {
	x, err := c.SnapshotStream.Next()
	return Chunk{Cursor: Cursor(x.At), Data: x.Data, Sum: x.Sum, Term: x.Term}, err
}

// Response streams an artifact to the member that requested it.
type Response struct {
	Lease *Lease
	// Term and LogFrom are sent in the Header fields with the same names.
	Term, LogFrom uint64
	// Check, if set, is called before each chunk. An error aborts the transfer.
	Check func() error
}

// Send sends the header and the chunks. If the requester already has part of the same artifact, it resumes at
// the position in r.
func (x Response) Send(ctx context.Context, r peer.SnapshotRequest, to peer.SnapshotSender) error {
	h := peer.SnapshotHeader{Needed: true, Term: x.Term, Manifest: x.Lease.Manifest(), LogFrom: x.LogFrom}
	if ID(r.Have) == x.Lease.ID() {
		h.From = r.Resume
	}
	if err := to.Header(h); err != nil {
		return err
	}
	return x.Lease.Send(ctx, Cursor(h.From), func(c Chunk) error {
		if x.Check != nil {
			if err := x.Check(); err != nil {
				return err
			}
		}
		return to.Chunk(peer.SnapshotChunk{At: peer.SnapshotCursor(c.Cursor), Data: c.Data, Sum: c.Sum, Term: x.Term})
	})
}

// Refuse handles an error from the stager. If err means that the artifact is too large, Refuse sends its size
// to the requester. Any other error is returned unchanged.
func Refuse(err error, to peer.SnapshotSender) error {
	if tooLarge, ok := errors.AsType[*TooLargeError](err); ok {
		return to.Header(peer.SnapshotHeader{Needed: true, TooLarge: tooLarge.Bytes})
	}
	return err
}
