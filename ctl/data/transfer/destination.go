package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// A restore stores its state in sources of the collection that it fills. It therefore touches no other collection, and a
// deletion of the collection resets it.
const (
	claimSource = "restore"      // Its mark is a claim.
	rowsSource  = "restore-rows" // Its mark is the position of the last row in the snapshot.
	// signalsSource tracks the client signals that were reapplied. Its mark is the last one's sequence
	// number.
	signalsSource = "restore-signals"
)

// ConflictOtherRestore is the ConflictError reason for a collection that another restore has partly filled.
const ConflictOtherRestore = "other_restore"

// Origin identifies the data that a restore brings back.
type Origin struct {
	Collection string `json:"collection"` // its name in the backup
	Cluster    string `json:"cluster"`
	History    string `json:"history"`
	// Target is the resolved restore target, which keeps referring to the same data as the store grows.
	Target string `json:"target"`
	// Asked is the target as the user wrote it, such as "latest". It is ignored when origins are compared.
	Asked string `json:"asked"`
}

func (o Origin) same(other Origin) bool {
	o.Asked = other.Asked
	return o == other
}

// claim records which restore is filling a collection, or has filled it.
type claim struct {
	Origin
	Began string `json:"began"` // see watch.from
	Done  bool   `json:"done"`
	// ReceiptsFirst means that the idempotency receipts were sent before the rows. It is false if an earlier
	// release sent the first rows.
	ReceiptsFirst bool `json:"receipts_first,omitempty"`
}

// parseClaim returns the zero claim for a mark that no restore has written.
func parseClaim(mark string) claim {
	var c claim
	if json.Unmarshal([]byte(mark), &c) != nil {
		return claim{}
	}
	return c
}

func (c claim) mark() string {
	text, _ := json.Marshal(c) // Strings cannot fail.
	return string(text)
}

func (c claim) unfinished() bool { return c.Target != "" && !c.Done }

// Destination is the state of the collection being restored into, as of the call to Cluster.Destination.
type Destination struct {
	Name string

	cluster  *Cluster
	settings *api.CollectionAnswer // nil if the collection does not exist
	used     bool                  // it has data, or has had signals
	claim    claim
	rows     api.Source
}

// Destination reads the state of the named collection, which need not exist.
func (c *Cluster) Destination(ctx context.Context, name string) (*Destination, error) {
	settings, err := c.settings(ctx, name)
	d := &Destination{Name: name, cluster: c, settings: settings}
	if err != nil || d.settings == nil {
		return d, err
	}
	// The data is read before the claim, so that the rows of a concurrent restore never appear without it.
	d.used = d.settings.InUse
	if !d.used {
		d.used, err = c.hasData(ctx, name, d.settings.AppliedIndex)
		if err != nil {
			return nil, err
		}
	}
	err = c.retry(ctx, func() (err error) {
		d.rows, err = d.readSource(ctx, rowsSource)
		if err != nil {
			return err
		}
		note, err := d.readSource(ctx, claimSource)
		d.claim = parseClaim(note.Mark)
		return err
	})
	return d, err
}

func (d *Destination) readSource(ctx context.Context, name string) (api.Source, error) {
	return d.cluster.Client.StoredSource(ctx, d.Name, name)
}

// Exists reports whether the cluster has the collection.
func (d *Destination) Exists() bool { return d.settings != nil }

// Unfinished returns the origin of an unfinished restore into the collection, and whether there is one.
func (d *Destination) Unfinished() (Origin, bool) { return d.claim.Origin, d.claim.unfinished() }

// Accepts returns a *ConflictError unless the collection is missing, is empty, or has an unfinished restore of from.
func (d *Destination) Accepts(from Origin) error {
	switch {
	case d.claim.unfinished() && d.claim.same(from):
		return nil
	case d.claim.unfinished():
		return d.otherRestore(d.claim)
	case d.claim.Done:
		return &ConflictError{ConflictData, fmt.Sprintf("the collection %q was already restored from %s, and a restore never merges; "+
			"restore under another name with --as, or delete the collection first", d.Name, d.claim.Target)}
	case d.used:
		return &ConflictError{ConflictData, fmt.Sprintf("the collection %q has data, and a restore never merges; "+
			"restore under another name with --as, or delete the collection first, which loses its later writes", d.Name)}
	}
	return nil
}

func (d *Destination) otherRestore(c claim) error {
	return &ConflictError{ConflictOtherRestore, fmt.Sprintf("another restore into %q, from %q at %s, is running or was interrupted; "+
		"let it finish or rerun its command, restore under another name with --as, or delete the collection", d.Name, c.Collection, c.Target)}
}

// MayWrite returns the cluster's error if the API key may not write to the collection. It probes with an
// empty part, which is always rejected: as unauthorized if the key lacks the role, and otherwise as a bad
// request.
func (d *Destination) MayWrite(ctx context.Context) error {
	_, err := d.cluster.Client.SendPart(ctx, claimSource, url.Values{"collection": {d.Name}, "from": {"0"}}, nil)
	if client.HasCode(err, api.CodeNotAllowed, api.CodeUnauthorized) {
		return err
	}
	return nil
}

// updateClaim replaces the claim atomically.
func (d *Destination) updateClaim(ctx context.Context, update func(stored claim) claim) error {
	job := d.cluster.note(d.Name, claimSource)
	return load.UpdateNote(ctx, d.cluster.Client, job, func(mark string) string {
		d.claim = update(parseClaim(mark))
		return d.claim.mark()
	})
}

// declare applies schema if wanted returns true for the current settings, which are nil if the collection
// does not exist. It retries if another client changes the settings in between.
func (d *Destination) declare(ctx context.Context, schema api.Schema, wanted func(*api.CollectionAnswer) (bool, error)) error {
	collection := client.NewCollection[struct{}](d.cluster.Client, d.Name)
	return d.cluster.retry(ctx, func() error {
		settings, err := readSettings(ctx, d.cluster.Client, d.Name)
		if err != nil {
			return err
		}
		if ok, err := wanted(settings); !ok || err != nil {
			return err
		}
		condition := client.IfNoneMatch("*")
		if settings != nil {
			condition = client.IfMatch(settings.ETag())
		}
		declared := schema.Explicit()
		if settings == nil || len(settings.Search.Rules) == 0 {
			declared = withoutEmptyRules(declared)
		}
		_, err = collection.DeclareIf(ctx, declared, condition)
		if client.HasCode(err, api.CodePreconditionFailed) {
			return errBehind
		}
		return err
	})
}
