package transfer

import (
	"context"
	"encoding/hex"
	"regexp"
	"slices"

	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
)

// A transfer carries facts beside the data: the receipts of idempotency keys, the positions of imports, and the tombstones of users.
// With them, a client that catches up on the target counts each event once.

// bookkeeping matches the names of the sources in which transfers store their own progress.
var bookkeeping = regexp.MustCompile(`^((copy|export)-[0-9a-f]{32}(-[0-9a-f]+)?|` +
	claimSource + `|` + rowsSource + `|` + signalsSource + `|` + ownerSource + `|` + fillingSource + `|` + mergeSource + `)$`)

// travels reports false for a line that describes an earlier transfer into the source, and would be wrong in the target.
func travels(c api.Change) bool {
	return !slices.ContainsFunc(c.Applied, func(fact api.Applied) bool {
		return fact.Source != nil && bookkeeping.MatchString(fact.Source.Name)
	})
}

func factLine(collection string, fact api.Applied) api.Change {
	return api.Change{Kind: api.KindApplied, Collection: collection, Applied: []api.Applied{fact}}
}

// sendsFacts reports whether every member of the cluster can put facts into a change feed.
func (c *Cluster) sendsFacts(ctx context.Context) (bool, error) {
	var status api.LocalStatus
	err := c.retry(ctx, func() (err error) {
		status, _, err = c.Client.LocalStatus(ctx)
		if err == nil && status.Roster == nil {
			return errBehind
		}
		return err
	})
	if err != nil {
		return false, err
	}

	for _, m := range status.Roster.Members {
		if m.Name == status.Name {
			m.Capabilities = status.Capabilities // The roster lags for a moment after a start.
		}
		if !slices.Contains(m.Capabilities, api.CapabilityApplied) {
			return false, nil
		}
	}
	return true, nil
}

// storesFacts reports whether the cluster stores facts. It sends a fact without an effect, because only the leader can tell while the
// capability is being activated.
func (c *Cluster) storesFacts(ctx context.Context) (bool, error) {
	const probe = `{"id":"00000000-1","kind":"applied","collection":"default","applied":[{"source":{"name":"transfer-probe"}}]}`
	job := load.Job{Feed: true, Patience: c.Patience}
	result, err := load.Run(ctx, c.Client, job, func(yield func(load.Line, error) bool) { yield(load.Line{Text: []byte(probe)}, nil) })
	return err == nil && result.Refused == 0, err
}

// confine makes a fact of a backup hold only for the collection that is restored, which may get another name.
func confine(fact api.Applied, renamed bool) {
	if deletion := fact.DeletedUser; deletion != nil {
		deletion.Everywhere = false
	}

	key := fact.Key
	if key != nil && key.FirstUsed.IsZero() {
		key.FirstUsed = key.Expires.Add(-entity.KeyLifetime)
	}
	if key != nil && renamed && !isOfToken(key) {
		key.Body = "" // It is a hash of records with the former name.
	}
}

// isOfToken reports whether key is the receipt of a token's signal. Its body is no hash but a mark, by which the target holds back
// the receipts of deleted users.
func isOfToken(key *api.AppliedKey) bool {
	body, err := hex.DecodeString(key.Body)
	return err == nil && len(body) == len(command.Key{}.Body) && command.IsOnceBody([16]byte(body))
}
