package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// logSilence is how long a member may send nothing before the next one is asked for the log. A member without a majority
// refuses a little earlier.
const logSilence = 4 * time.Second

var (
	// ErrLogGone reports that a member does not have the log after an index, and no other member has sent it.
	ErrLogGone = errors.New("the members do not have that part of the log")
)

// LogReader reads the committed log for a backup. It stays with one member, at first a follower, until that fails. It is not
// safe for concurrent use.
type LogReader struct {
	c       *Client
	places  []Place         // the last known members, in the order to try them
	from    *SnapshotReader // the member that responded last, if any
	silence time.Duration

	configured []*url.URL
	current    atomic.Pointer[Client] // a copy of c for other goroutines

	preferred atomic.Pointer[api.Snapshot] // see Prefer
}

// LogReader returns a reader of the cluster's log.
func (c *Client) LogReader() *LogReader {
	l := &LogReader{c: c, silence: logSilence, configured: c.endpoints}
	l.current.Store(c)
	return l
}

// Client returns a client for the members that l has found, which keeps working after all the configured endpoints
// have left the cluster. Unlike the other methods, it is safe for concurrent use.
func (l *LogReader) Client() *Client { return l.current.Load() }

// Prefer makes l read from s's side of a split brain, if s is from the side that was recovered. The members that the
// recovery gave up are then used only if no other one responds. It is safe for concurrent use.
func (l *LogReader) Prefer(s api.Snapshot) {
	if !l.isAbandoned(s) {
		l.preferred.Store(&s)
	}
}

// isAbandoned reports whether a recovery is known to have ended the history of s.
func (l *LogReader) isAbandoned(s api.Snapshot) bool {
	p := l.preferred.Load()
	return p != nil && p.ClusterID == s.ClusterID && ident.EpochOf(p.History) > ident.EpochOf(s.History)
}

// followMembership asks the member that has just responded for the current members. It follows every read, because a
// member can join and the last known one can leave within seconds.
func (l *LogReader) followMembership(ctx context.Context) {
	if current, _, err := l.c.rediscover(ctx, l.from.at, l.configured); err == nil {
		l.c = current
		l.current.Store(current)
	}
}

// End returns an empty snapshot that marks the end of the log. It returns the same errors as Read.
func (l *LogReader) End(ctx context.Context) (api.Snapshot, error) {
	s, _, err := l.read(ctx, url.Values{"of": {backup.PartLog}})
	return s, err
}

// Read returns the log entries that follow the index after, as a snapshot and the checksum-verified contents
// of its single file. The result includes every write acknowledged before the call, unless it stops early at
// the entry that reaches maxBytes. It can fail with ErrLogGone, a *ProblemError or an
// *UnreachableError.
func (l *LogReader) Read(ctx context.Context, after uint64, maxBytes int64) (api.Snapshot, []byte, error) {
	return l.read(ctx, url.Values{"of": {backup.Numbered(backup.PartLog, after)}, "max_bytes": {strconv.FormatInt(maxBytes, 10)}})
}

func (l *LogReader) read(ctx context.Context, query url.Values) (api.Snapshot, []byte, error) {
	sawAbandoned := false
	s, file, err := l.readFirst(ctx, query, func(s api.Snapshot) bool {
		isAbandoned := l.isAbandoned(s)
		sawAbandoned = sawAbandoned || isAbandoned
		return !isAbandoned
	})
	if err != nil && sawAbandoned && !errors.Is(err, ErrLogGone) {
		// The caller can tell from the history what has happened, which it could not from an unreachable member.
		return l.readFirst(ctx, query, func(api.Snapshot) bool { return true })
	}
	return s, file, err
}

var errAbandonedLog = errors.New("the cluster was recovered without this member")

// readFirst tries the members until one sends a log that accept allows.
func (l *LogReader) readFirst(ctx context.Context, query url.Values, accept func(api.Snapshot) bool) (s api.Snapshot, file []byte, err error) {
	var failed []failure
	asked := map[string]bool{}
	ask := func(member string, route func() (*url.URL, error)) bool {
		start, address := time.Now(), member
		asked[member] = true
		var at *url.URL
		at, err = route()
		if err == nil {
			r := &SnapshotReader{c: l.c, member: member, at: at}
			s, file, err = r.readLog(ctx, query, l.silence)
			if err == nil && !accept(s) {
				err = errAbandonedLog
			}
			if err == nil {
				l.from, l.silence = r, max(logSilence, min(l.silence, 2*time.Since(start)))
				return true
			}
			address = addressOf(at)
		}
		failed = append(failed, failure{address, err, time.Since(start)})
		return false
	}
	if r := l.from; r != nil && ask(r.member, func() (*url.URL, error) { return r.at, nil }) {
		l.followMembership(ctx)
		return s, file, nil
	}
	l.from = nil
	// The members that are known come first: the endpoints may lead only to the one that has just failed.
	for _, renew := range []bool{false, true} {
		if renew {
			if err := l.findMembers(ctx); err != nil && len(failed) == 0 {
				return s, nil, err
			}
		}
		for _, p := range l.places {
			if ctx.Err() != nil {
				return s, nil, context.Cause(ctx)
			}
			if !asked[p.Member] && ask(p.Member, func() (*url.URL, error) { return l.c.logRoute(ctx, p) }) {
				return s, file, nil
			}
		}
	}
	if slices.ContainsFunc(failed, func(f failure) bool { return errors.Is(f.err, errLogSilent) }) {
		l.silence = min(2*l.silence, snapshotSilence) // The members may be slow, and not dead.
	}
	return api.Snapshot{}, nil, logVerdict(failed)
}

// logRoute returns the route that is most likely to reach the member at p consistently.
func (c *Client) logRoute(ctx context.Context, p Place) (*url.URL, error) {
	routes, err := c.routes(ctx, p)
	if err != nil {
		return nil, err
	}
	return routes[len(routes)-1], nil
}

func (l *LogReader) findMembers(ctx context.Context) error {
	places, err := l.c.Places(ctx)
	if err != nil {
		return err
	}
	if s, _, err := l.c.Status(ctx); err == nil { // Without a status, any order will do.
		slices.SortStableFunc(places, func(a, b Place) int { return snapshotRank(s, a) - snapshotRank(s, b) })
	}
	l.places = places

	// While no member serves the log, followMembership does not run. A member that has joined meanwhile may be the only one
	// to survive, so its address is kept even if a later response lacks it.
	l.c = l.c.at(withPlaces(l.c.endpoints, places)...)
	l.current.Store(l.c)
	return nil
}

// logVerdict chooses the error to report when a log request has failed on every member.
func logVerdict(failed []failure) error {
	for _, f := range failed {
		if IsNotFound(f.err) {
			return fmt.Errorf("%w: %w", ErrLogGone, f.err)
		}
	}

	// During a key rotation, one member may reject a key that the others accept.
	for _, f := range failed {
		if p, refused := errors.AsType[*ProblemError](f.err); refused && !refusesCaller(p.Problem) {
			return p
		}
	}
	return verdict(failed)
}

var errLogSilent = fmt.Errorf("no response in time: %w", context.DeadlineExceeded)

// readLog requests a snapshot of the member's log, and downloads its file if query sets max_bytes.
func (r *SnapshotReader) readLog(ctx context.Context, query url.Values, silence time.Duration) (s api.Snapshot, file []byte, err error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	idle := time.AfterFunc(silence, func() { end(errLogSilent) })
	defer idle.Stop()
	err = r.describe(ctx, query)
	s = r.Snapshot
	switch {
	case err != nil:
		return s, nil, err
	case s.History == "" || s.Until.IsZero() || len(s.Files) != 1 || s.Bytes != s.Files[0].Bytes:
		return s, nil, foreignErrorf("the response is not a snapshot of the log")
	case !query.Has("max_bytes"):
		return s, nil, nil
	}
	idle.Reset(silence)
	body, err := r.get(ctx, r.at.JoinPath("cluster", "snapshot", s.ID, s.Files[0].Name), "application/octet-stream")
	if err != nil {
		return s, nil, cause(ctx, err)
	}
	defer func() { _ = body.Close() }() // The checksum tells whether the file is whole.
	var all bytes.Buffer
	all.Grow(int(min(max(s.Bytes, 0), 64<<20)) + bytes.MinRead)
	for from := backup.Verified(body, s.Files[0]); err == nil; {
		idle.Reset(silence)
		_, err = io.CopyN(&all, from, 32<<10)
	}
	if !errors.Is(err, io.EOF) {
		return s, nil, cause(ctx, err)
	}
	return s, all.Bytes(), nil
}
