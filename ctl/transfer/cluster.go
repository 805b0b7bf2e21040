package transfer

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change/position"
)

var (
	// errEnough ends the reading of a snapshot early, without a failure.
	errEnough = errors.New("no more rows are needed")
	// errBehind is transient: another member, or the same one later, has what is needed.
	errBehind = errors.New("the member that responded is behind the others")
)

// Cluster is one side of a transfer.
type Cluster struct {
	Client *client.Client
	// Patience is how long requests may fail without any progress. 0: load.DefaultPatience; negative: forever.
	Patience time.Duration
	// Lost is called with the first failure after progress, before the request is repeated. It may be nil.
	Lost func(error)

	retries *client.Retrier // use retrier
}

// retrier returns the Retrier of all requests to the cluster.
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

// retry calls request until it succeeds, fails for good, or the patience is used up.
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
		answer, _, err := c.Client.Ranking(ctx, url.Values{"consistency": {api.ConsistencyLinearizable}, "limit": {"1"}})
		index = answer.AppliedIndex
		return err
	})
	return index, err
}

// follow passes the batches of the default feed to handle until that returns an error. Each attempt begins at after().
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

// snapshot passes the lines of a snapshot to visit, up to its end line, or until visit returns errEnough. No line reflects less than
// the log index least(). Each attempt begins at after().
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

// rows is snapshot from the beginning, for a caller that stores no position. It passes no line twice.
func (c *Cluster) rows(ctx context.Context, only url.Values, least uint64, visit func(api.Change) error) error {
	after := api.AfterSnapshot
	return c.snapshot(ctx, only, func() string { return after }, func() uint64 { return least }, func(row api.Change) error {
		after = row.ID
		return visit(row)
	})
}

func isEnd(row api.Change) bool { return row.Kind == api.KindSnapshot && row.Phase == "end" }

// listing is the collections of a cluster. Each has its schema as of some log index from that of begin to end.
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

// salt returns the salt with which the cluster hashes the ids of users; empty if it stores no interaction.
func (c *Cluster) salt(ctx context.Context, least uint64, collections ...string) (salt string, err error) {
	only := selecting(collections...)
	only.Set("kind", api.KindDelete) // which no row has, so that the interactions come first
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

// hasData reports whether a collection has anything but its settings.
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

// selecting returns the parameters that select at least these collections; none: all. The parameter is a list with commas, so the
// caller has to compare names, too.
func selecting(collections ...string) url.Values {
	list := strings.Join(collections, ",")
	if strings.Trim(list, ",") == "" || len(collections) > 1 && strings.Count(list, ",") >= len(collections) {
		return url.Values{}
	}
	return url.Values{"collection": {list}}
}
