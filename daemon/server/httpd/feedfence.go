package httpd

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// feedLocks serializes the writes to each feed, using locks striped by feed name.
type feedLocks [64]changefeed.Lock

// lock lets the leader do a read-modify-write on the named feed. It ensures that the feed's state is current,
// even just after an election, and stays so until unlock is called.
func (s *changeFeeds) lock(ctx context.Context, name string) (unlock func(), err error) {
	stripe := &s.locks[int(crc32.ChecksumIEEE([]byte(name))%uint32(len(s.locks)))]
	releaseStripe, err := stripe.Exclusive(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.data.CatchUp(ctx); err != nil {
		releaseStripe()
		return nil, err
	}

	releaseFeeds, err := s.source.Writing.Shared(ctx)
	if err != nil {
		releaseStripe()
		return nil, err
	}
	return func() {
		releaseFeeds()
		releaseStripe()
	}, nil
}

// checkpoint stores c on the leader, and returns its entry; zero if there was nothing to store.
func (s *changeFeeds) checkpoint(ctx context.Context, key auth.Principal, name string, c api.Checkpoint) (res proxy.Written, err error) {
	unlock, err := s.lock(ctx, name)
	if err != nil {
		return res, err
	}
	defer unlock()
	if err := s.checkConsumer(key, name); err != nil {
		return res, err
	}
	if err := s.source.MayCheckpoint(name, auth.KeyName(ctx)); err != nil {
		return res, err
	}
	fence, err := s.source.Fence(name)
	if err != nil {
		return res, err
	}
	write, err := s.source.Checkpoint(name, auth.KeyName(ctx), c)
	if err != nil || write == nil {
		return res, err
	}
	res, err = s.write(ctx, write)
	if err != nil {
		return res, err
	}
	return res, s.source.Within(fence) // A rewind whose request timed out may have taken effect first.
}

// previewCheckpoint returns an error if key may not store the named feed's checkpoint. It writes nothing.
func (s *changeFeeds) previewCheckpoint(ctx context.Context, key auth.Principal, name string) error {
	if err := s.data.CatchUp(ctx); err != nil {
		return err
	}
	if err := s.checkConsumer(key, name); err != nil {
		return err
	}
	return s.source.MayCheckpoint(name, auth.KeyName(ctx))
}

// guardedReader ends a stream or a page when its feed is rewound, or when it would look current on a member that is cut off.
// Such a member still sends the changes that it has.
type guardedReader struct {
	feeds  *changeFeeds
	reader *changefeed.Reader
	fence  changefeed.Fence
	cutOff bool // whether the member was cut off when the request arrived

	first []*change.Line // read by begin
}

// begin returns an error if the member is cut off and has no change to send.
func (g *guardedReader) begin(ctx context.Context) (err error) {
	if !g.cutOff {
		return nil
	}
	g.first, err = g.reader.Next(ctx)
	if err != nil || onlyResolved(g.first) {
		return cutOff(g.feeds.self.Name())
	}
	return nil
}

// next returns the next lines, and whether more follow.
func (g *guardedReader) next(ctx context.Context) (lines []*change.Line, more bool) {
	var err error
	lines, g.first = g.first, nil
	if lines == nil {
		lines, err = g.reader.Next(ctx)
	}
	done := errors.Is(err, io.EOF)
	if done {
		err = nil
	}
	// Check the epoch after reading, so that no line from after a rewind is sent.
	over := g.feeds.source.Within(g.fence)
	if rewound, ok := errors.AsType[*changefeed.RewoundError](over); ok {
		return []*change.Line{rewound.Line()}, false
	}
	switch {
	case err != nil:
	case over != nil:
		err = over
	case done && g.cutOff, g.reader.Follow && g.feeds.majority.lost() && onlyResolved(lines):
		err = cutOff(g.feeds.self.Name())
	default:
		return lines, !done
	}
	return append(lines, g.reader.End(api.ProblemOf(err))), false
}

func onlyResolved(lines []*change.Line) bool {
	return !slices.ContainsFunc(lines, func(l *change.Line) bool { return l.Kind != api.KindResolved })
}
