package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client/resume"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

const (
	// snapshotSilence is how long a member may not respond while it makes a snapshot.
	snapshotSilence = time.Minute
	// snapshotWithin is how long a snapshot may take to be made. Its member reads every file, and gives up a little earlier.
	snapshotWithin = 31 * time.Minute
)

var (
	errSnapshotSilent = fmt.Errorf("no response for %s", snapshotSilence)
	errSnapshotLate   = fmt.Errorf("the snapshot was not complete after %s", snapshotWithin)
)

// SnapshotReader reads the files of a snapshot that one member has made, or of the parts that several have made.
type SnapshotReader struct {
	api.Snapshot
	c      *Client
	member string
	at     *url.URL
	parts  map[string]*SnapshotReader // by name; nil: one member has all files
}

// SnapshotError reports that a file of a snapshot can no longer be read: its member offers a snapshot for some minutes, or has
// failed since. Another snapshot has most of the same files.
type SnapshotError struct {
	Member string
	Err    error
}

func (e *SnapshotError) Error() string { return e.Member + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *SnapshotError) Unwrap() error { return e.Err }

// Snapshot has a member make a snapshot of its state, a follower if one responds, and returns what reads its files. It
// contains everything that was acknowledged before the call. A member that stops responding is given up for the next one.
func (c *Client) Snapshot(ctx context.Context) (*SnapshotReader, error) {
	return c.snapshot(ctx, false)
}

// PartialSnapshot is Snapshot, but leaves out the shards of which no member makes a snapshot. backup.MissingShards names them.
func (c *Client) PartialSnapshot(ctx context.Context) (*SnapshotReader, error) {
	return c.snapshot(ctx, true)
}

func (c *Client) snapshot(ctx context.Context, partial bool) (*SnapshotReader, error) {
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	places, err := c.Places(ctx)
	if err != nil {
		return nil, err
	}
	places = onSameSide(s, places)
	slices.SortStableFunc(places, func(a, b Place) int { return snapshotRank(s, a) - snapshotRank(s, b) })
	if len(s.Shards) > 0 {
		return c.snapshotInParts(ctx, places, s.Shards, partial)
	}
	return c.snapshotOf(ctx, places, "", nil)
}

// snapshotOf returns the snapshot of a part from the first member that makes it; empty: of everything. needed, which may be nil,
// reports whether a member is known to have the part: if that cannot be reached, the refusals of the others explain nothing.
func (c *Client) snapshotOf(ctx context.Context, places []Place, part string, needed func(member string) bool) (*SnapshotReader, error) {
	var failed []failure
	var unreached error
	for _, p := range places {
		routes, err := c.routes(ctx, p)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			if unreached == nil && needed != nil && needed(p.Member) {
				unreached = err
			}
			failed = append(failed, failure{address: p.endpoints[0].String(), err: err})
		}
		// The advertised address comes last in a place. Others may lead to another member each time, as that of a load
		// balancer does.
		for _, at := range slices.Backward(routes) {
			r, start := &SnapshotReader{c: c, member: p.Member, at: at}, time.Now()
			err := r.make(ctx, part)
			if err == nil {
				return r, nil
			}
			if ctx.Err() != nil {
				return nil, cause(ctx, err)
			}
			f := failure{addressOf(at), err, time.Since(start)}
			failed = append(failed, f)
			p, refused := errors.AsType[*ProblemError](err)
			if refused && refusesCaller(p.Problem) {
				return nil, p
			}
			if refused {
				break
			}
			if unreached == nil && needed != nil && needed(r.member) {
				unreached = unreachable(r.member, f)
			}
		}
	}
	if unreached != nil {
		return nil, unreached
	}
	return nil, verdict(failed)
}

// snapshotRank orders the members that can make a snapshot: followers, the leader, non-voters, and those without a response in
// the status. A non-voter is usually far away, and nothing bounds how far it is behind.
func snapshotRank(s api.Status, p Place) int {
	i := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.Name == p.Member })
	switch {
	case i < 0 || !s.Regions[i].Reachable:
		return 3
	case s.Regions[i].Role == api.RoleNonVoter:
		return 2
	case s.Regions[i].IsLeader:
		return 1
	}
	return 0
}

// make has the member make the snapshot. It sends nothing until it has read all of its data, so it is asked meanwhile whether it
// still responds.
func (r *SnapshotReader) make(ctx context.Context, part string) error {
	if err := r.responds(ctx); err != nil {
		return err
	}
	ctx, late := context.WithTimeoutCause(ctx, snapshotWithin, errSnapshotLate)
	defer late()
	ctx, end := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer end(nil)
	watching.Go(func() {
		for last := time.Now(); Sleep(ctx, snapshotSilence/6) == nil; {
			if r.responds(ctx) == nil {
				last = time.Now()
			} else if time.Since(last) >= snapshotSilence {
				end(errSnapshotSilent)
			}
		}
	})
	return r.describe(ctx, values("of", part))
}

// describe requests a snapshot, and stores its description in r.
func (r *SnapshotReader) describe(ctx context.Context, query url.Values) error {
	body, err := r.get(ctx, resolve(r.at, "/cluster/snapshot", query), "application/json")
	if err == nil {
		err = errors.Join(json.NewDecoder(body).Decode(&r.Snapshot), body.Close())
	}
	if err != nil {
		return cause(ctx, err)
	}
	return nil
}

// responds returns why the member does not respond at the address; nil: it does.
func (r *SnapshotReader) responds(ctx context.Context) error {
	ctx, cancel := forMember(ctx, EndpointTimeout)
	defer cancel()
	return r.c.ping(ctx, r.member, r.at)
}

// Open reads a file of the snapshot, and continues a transfer that stalls or breaks. The error, also that of a read, is a *SnapshotError.
func (r *SnapshotReader) Open(ctx context.Context, f api.SnapshotFile) (io.ReadCloser, error) {
	if part, f := backup.PartOf(f); r.parts[part] != nil {
		return r.parts[part].Open(ctx, f)
	}
	target := r.at.JoinPath("cluster", "snapshot", r.ID, f.Name)
	watched := *r.c.patient
	watched.Transport = resume.Transport{Next: watched.Transport}
	body, err := resume.Download{
		Request: func(ctx context.Context, offset int64) (io.ReadCloser, int64, error) {
			return r.getFrom(ctx, &watched, target, "application/octet-stream", offset)
		},
		Transient: func(err error) bool {
			_, broken := errors.AsType[*url.Error](err)
			return broken || Retryable(err)
		},
	}.Open(ctx)
	if err != nil {
		return nil, &SnapshotError{r.member, cause(ctx, err)}
	}
	return snapshotFile{body, r.member}, nil
}

// snapshotFile is a file that a member sends.
type snapshotFile struct {
	io.ReadCloser
	member string
}

func (f snapshotFile) Read(b []byte) (int, error) {
	n, err := f.ReadCloser.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = &SnapshotError{f.member, err}
	}
	return n, err
}

func (r *SnapshotReader) get(ctx context.Context, target *url.URL, accept string) (io.ReadCloser, error) {
	body, _, err := r.getFrom(ctx, r.c.patient, target, accept, 0)
	return body, err
}

// getFrom requests target from a byte offset on, and returns the offset at which the body begins.
func (r *SnapshotReader) getFrom(ctx context.Context, via *http.Client, target *url.URL, accept string, offset int64) (io.ReadCloser, int64, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, 0, err
	}
	r.c.dress(ctx, req.Header, accept)
	if offset > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	resp, err := via.Do(req)
	if err != nil {
		return nil, 0, err
	}
	if resp.StatusCode == http.StatusPartialContent {
		resp.StatusCode = http.StatusOK // It is checked like any success.
	} else {
		offset = 0 // A proxy may ignore the range.
	}
	if err := sentBy(r.member, resp.Header, checkAnswer(resp, target)); err != nil {
		resp.Body.Close()
		return nil, 0, err
	}
	return resp.Body, offset, nil
}
