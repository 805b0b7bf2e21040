package transfer

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"regexp"
	"slices"

	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Alongside the data, a transfer carries facts: idempotency receipts, import positions and user tombstones.
// They let a client replay its events to the target without counting any twice.

// bookkeeping matches the names of the sources in which transfers store their own progress.
var bookkeeping = regexp.MustCompile(`^((copy|export)-[0-9a-f]{32}(-[0-9a-f]+)?|` +
	claimSource + `|` + rowsSource + `|` + signalsSource + `|` + ownerSource + `|` + agesSource + `|` +
	fillingSource + `|` + mergeSource + `)$`)

// travels reports whether c should be transferred. Bookkeeping from an earlier transfer into the source is
// not, because it would be wrong in the target.
func travels(c api.Change) bool {
	return !slices.ContainsFunc(c.Applied, func(fact api.Applied) bool {
		return fact.Source != nil && bookkeeping.MatchString(fact.Source.Name)
	})
}

func factLine(collection string, fact api.Applied) api.Change {
	return api.Change{Kind: api.KindApplied, Collection: collection, Applied: []api.Applied{fact}}
}

// CanKeepActivity reports whether the cluster accepts api.Change.KeepActivity.
func (c *Cluster) CanKeepActivity(ctx context.Context) (bool, error) {
	return c.uses(ctx, api.CapabilitySync)
}

// uses reports whether the named capability is active in the cluster. It is not enough that all members support it,
// because the upgrade may be held. It returns a *client.ReleaseError if the cluster runs an unsupported release.
func (c *Cluster) uses(ctx context.Context, capability string) (bool, error) {
	var status api.LocalStatus
	err := c.retry(ctx, func() (err error) {
		status, _, err = c.Client.LocalStatus(ctx)
		return err
	})
	return status.Upgrade != nil && slices.Contains(status.Upgrade.Active, capability), err
}

// errWithoutFacts stops a transfer that would lose its facts.
var errWithoutFacts = errors.New("the target cannot store idempotency keys, import positions and user deletions " +
	"until its upgrade is finalized; finish the upgrade, and rerun the command")

// checkStoresFacts returns errWithoutFacts if a held upgrade keeps the cluster from storing facts. It probes with a no-op
// fact, because only the leader has the answer while the capability is being activated. collection must exist, and the
// API key must be allowed to write to it.
func (c *Cluster) checkStoresFacts(ctx context.Context, collection string) error {
	job := load.Job{Collection: collection, Feed: true, Patience: c.Patience}
	result, err := load.Run(ctx, c.Client, job, func(yield func(load.Line, error) bool) { yield(load.Line{Text: noOpFact(collection)}, nil) })
	if err == nil && result.Refused > 0 {
		return errWithoutFacts
	}
	return err
}

// noOpFact returns a line that takes a record in the log, but changes nothing.
func noOpFact(collection string) []byte {
	name, _ := json.Marshal(collection) // A string cannot fail.
	return []byte(`{"id":"00000000-1","kind":"applied","collection":` + string(name) + `,"applied":[{"source":{"name":"transfer-probe"}}]}`)
}

// confine restricts a fact from a backup to the collection being restored. renamed is set if the collection
// is restored under a different name.
func confine(fact api.Applied, renamed bool) {
	if deletion := fact.DeletedUser; deletion != nil {
		deletion.Everywhere = false
	}

	key := fact.Key
	if key != nil && key.FirstUsed.IsZero() {
		key.FirstUsed = key.Expires.Add(-entity.KeyLifetime)
	}
	if key != nil && renamed && !isOfToken(key) {
		key.Body = "" // The body hash covers the previous name.
	}
}

// isOfToken reports whether key is the receipt for a signal sent with a scoped token. Its body is a marker
// rather than a hash, which the target uses to withhold deleted users' receipts.
func isOfToken(key *api.AppliedKey) bool {
	body, err := hex.DecodeString(key.Body)
	return err == nil && len(body) == len(command.Key{}.Body) && command.IsOnceBody([16]byte(body))
}
