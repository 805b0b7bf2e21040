package transfer

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

var (
	// errEnough is a sentinel that stops reading a snapshot early without failing.
	errEnough = errors.New("no more rows are needed")
	// errBehind is retryable: another member may have the required data, or the same member will later.
	errBehind = errors.New("the member that responded is behind the others")
)

// Cluster is one side of a transfer.
type Cluster struct {
	Client *client.Client
	// Patience is how long requests are retried without progress. Zero means load.DefaultPatience, and a
	// negative value means forever.
	Patience time.Duration
	// Lost, if not nil, is called with the first error in a run of failures, before the request is retried.
	Lost func(error)

	retries *client.Retrier // use retrier
	// mayReadDefault is set once the API key is known to have access to the default collection.
	mayReadDefault atomic.Bool
}

// retrier returns the Retrier that all requests to the cluster share.
func (c *Cluster) retrier() *client.Retrier {
	if c.retries == nil {
		c.retries = &client.Retrier{
			Patience: cmp.Or(c.Patience, load.DefaultPatience),
			Also:     func(err error) bool { return errors.Is(err, errBehind) || errors.Is(err, context.DeadlineExceeded) },
			Failing: func(err error) {
				if c.Lost != nil && !errors.Is(err, errBehind) {
					c.Lost(err)
				}
			},
		}
	}
	return c.retries
}

// retry calls request until it succeeds, fails permanently, or c.Patience runs out.
func (c *Cluster) retry(ctx context.Context, request func() error) error {
	err := c.retrier().Do(ctx, func(context.Context) error { return request() })
	if err == nil {
		c.retrier().Progressed()
	}
	return err
}

// ID returns the id of the cluster.
func (c *Cluster) ID(ctx context.Context) (id string, err error) {
	err = c.retry(ctx, func() error {
		members, _, err := c.Client.Members(ctx)
		id = members.ClusterID
		return err
	})
	return id, err
}

// committed returns a log index that includes every write that was acknowledged before the call.
func (c *Cluster) committed(ctx context.Context) (index uint64, err error) {
	err = c.retry(ctx, func() error {
		index, err = c.readCommitted(ctx)
		return err
	})
	return index, err
}

// readCommitted makes a linearizable read, and returns its index. Reading from the default collection is cheapest, but
// members log a refusal if the API key is limited to other collections. The first call therefore lists the key's own.
func (c *Cluster) readCommitted(ctx context.Context) (uint64, error) {
	if !c.mayReadDefault.Load() {
		own, _, err := c.Client.CurrentCollections(ctx)
		hasDefault := slices.ContainsFunc(own.Collections, func(info api.CollectionSize) bool { return info.Name == api.DefaultCollection })
		if !hasDefault {
			return own.AppliedIndex, err
		}
		c.mayReadDefault.Store(true)
	}

	answer, _, err := c.Client.Ranking(ctx, url.Values{"consistency": {api.ConsistencyLinearizable}, "limit": {"1"}})
	if !client.HasCode(err, api.CodeNotAllowed) {
		return answer.AppliedIndex, err
	}

	// The key has been limited since the listing.
	c.mayReadDefault.Store(false)
	own, _, err := c.Client.CurrentCollections(ctx)
	return own.AppliedIndex, err
}

// follow passes batches from the default feed to handle until it returns an error. Each attempt resumes at
// after().
func (c *Cluster) follow(ctx context.Context, only url.Values, after func() string, handle func(client.Batch) error) error {
	return c.retry(ctx, func() error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		q := client.FeedQuery{Feed: api.DefaultFeed, After: after(), Only: only, Lost: func(err error) {
			if err := c.retrier().Check(err); err != nil {
				cancel(client.Permanent(err))
			}
		}}
		return c.Client.Follow(ctx, q, func(b client.Batch) error {
			switch err := handle(b); {
			case err == errBehind: //nolint:errorlint // wrapped, it is the end of a nested retry
				return err
			case err != nil:
				return client.Permanent(err)
			}
			if len(b.Changes) > 0 || position.RowOf(b.Position) == "" { // a snapshot that waits for a shard sends empty batches
				c.retrier().Progressed()
			}
			return nil
		})
	})
}

// snapshot passes a snapshot's lines to visit, through the end line or until visit returns errEnough. Every
// line is at least as recent as the log index least(). Each attempt resumes at after().
func (c *Cluster) snapshot(ctx context.Context, only url.Values, after func() string, least func() uint64, visit func(api.Change) error) error {
	err := c.follow(ctx, only, after, func(b client.Batch) error {
		for _, row := range b.Changes {
			if row.AsOf < least() {
				return errBehind
			}
			if err := visit(row); err != nil {
				return err
			}
			if isEnd(row) {
				return errEnough
			}
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		c.retrier().Progressed()
		return nil
	}
	return err
}

// rows is like snapshot, but starts at the beginning and tracks the position itself. It never passes a line
// twice.
func (c *Cluster) rows(ctx context.Context, only url.Values, least uint64, visit func(api.Change) error) error {
	after := api.AfterSnapshot
	return c.snapshot(ctx, only, func() string { return after }, func() uint64 { return least }, func(row api.Change) error {
		after = row.ID
		return visit(row)
	})
}

func isEnd(row api.Change) bool { return row.Kind == api.KindSnapshot && row.Phase == "end" }

// listing holds a cluster's collections. Each schema was read at some log index between begin and end.
type listing struct {
	schemas map[string]api.Schema
	begin   string // a position in the log
	end     uint64
}

func (c *Cluster) list(ctx context.Context, least uint64) (listing, error) {
	l := listing{schemas: map[string]api.Schema{}}
	err := c.rows(ctx, url.Values{"kind": {api.KindSchema}}, least, func(row api.Change) error {
		if row.Schema != nil {
			l.schemas[row.Collection] = *row.Schema
		}
		l.begin = position.WithRow(row.ID, "")
		l.end = row.AsOf
		return nil
	})
	return l, err
}

// salt returns the salt that the cluster hashes user ids with, or an empty string if it stores no
// interactions.
func (c *Cluster) salt(ctx context.Context, least uint64, collections ...string) (salt string, err error) {
	only := selecting(collections...)
	only.Set("kind", api.KindDelete) // matches no row, so the interactions come first
	only.Set("include", api.IncludeInteractions)
	err = c.rows(ctx, only, least, func(row api.Change) error {
		salt = row.Salt
		if salt != "" {
			return errEnough
		}
		return nil
	})
	return salt, err
}

// hasData reports whether collection contains anything besides its settings.
func (c *Cluster) hasData(ctx context.Context, collection string, least uint64) (has bool, err error) {
	only := selecting(collection)
	only.Set("include", api.IncludeInteractions)
	only.Set("data", "none")
	err = c.rows(ctx, only, least, func(row api.Change) error {
		has = row.Collection == collection && row.Kind != api.KindSchema
		if has {
			return errEnough
		}
		return nil
	})
	return has, err
}

// selecting returns query parameters that select the given collections, or all of them if none is given. The
// parameter is comma-separated and names may contain commas, so it can select too much, and the caller must
// also filter by name.
func selecting(collections ...string) url.Values {
	list := strings.Join(collections, ",")
	if strings.Trim(list, ",") == "" || len(collections) > 1 && strings.Count(list, ",") >= len(collections) {
		return url.Values{}
	}
	return url.Values{"collection": {list}}
}
