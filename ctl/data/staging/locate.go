package staging

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/data/bucket"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Point is a resolved restore target. It keeps referring to the same data as the store grows.
type Point struct {
	// Target is the TARGET in STORE@TARGET. It is never "latest".
	Target    string `json:"target"`
	ClusterID string `json:"cluster_id"`
	History   string `json:"history"`
	// Backup is the id of the full backup. UsesLog is set if the target refers to the log that follows it.
	Backup  string `json:"backup"`
	UsesLog bool   `json:"uses_log"`
	// Index is the last log entry that is restored. Time is zero if the target was given as an index.
	Index uint64    `json:"index"`
	Time  time.Time `json:"time,omitzero"`
	Bytes int64     `json:"bytes"`
	// Capabilities lists what a member must support to run the data. The log has no names, so a capability that it
	// activates and that this version does not know appears as "bitN". Backups of release 0.8.0 and earlier do not record
	// theirs, all of which every later release supports.
	Capabilities []string `json:"capabilities,omitempty"`
}

// InCopy returns the target that selects p in a copy. A copy has only one history, so an index is unambiguous there.
func (p Point) InCopy() string {
	if p.UsesLog {
		return "index=" + strconv.FormatUint(p.Index, 10)
	}
	return p.Backup
}

// Unsupported returns those of p's capabilities that this version lacks.
func (p Point) Unsupported() []string {
	supported := ident.Supported.Names()
	return slices.DeleteFunc(slices.Clone(p.Capabilities), func(name string) bool { return slices.Contains(supported, name) })
}

// inStore returns the target that selects p in a store, which may have gained other histories since p was located.
func (p Point) inStore() archive.Target {
	if p.UsesLog {
		return archive.InHistory(p.Index, p.History)
	}
	return archive.Target{ID: p.Backup}
}

// Locate resolves source, which is STORE[@TARGET]. It verifies the log up to the target, but does not read the full
// backup. identity has the lines of an age identity file, if the store is encrypted. A bucket's credentials come from
// the environment.
func Locate(ctx context.Context, source string, identity []string) (_ Point, warnings []string, _ error) {
	where, target, err := archive.Split(source)
	if err != nil {
		return Point{}, nil, err
	}
	store, err := open(ctx, where, identity)
	if err != nil {
		return Point{}, nil, err
	}

	r, err := archive.Resolve(ctx, store, target)
	if err != nil {
		return Point{}, nil, err
	}
	if r.Target.NeedsLog() {
		r.Plan = r.To(r.Target)
	}
	pinned, err := Pin(ctx, store, r.Plan, r.Target)
	if err != nil {
		return Point{}, nil, err
	}

	// With the log, the copy can still fall back to an earlier full backup.
	complete, err := backup.Complete(ctx, store, r.Backup)
	if err != nil {
		return Point{}, nil, err
	}
	if !complete && !pinned.NeedsLog() {
		return Point{}, nil, &backup.DamagedError{Name: "backup " + r.Backup.Short(), Detail: "files are missing or have the wrong size"}
	}

	erases, err := PlanErasures(ctx, store, r)
	if err != nil {
		return Point{}, nil, err
	}

	warnings = PartialNotes([]backup.Backup{r.Backup})
	if ambiguity := r.Ambiguity(); ambiguity != "" {
		warnings = append(warnings, ambiguity)
	}
	warnings = append(warnings, OtherStoreNotes(ctx, store, where)...)
	return pointOf(r, pinned), append(warnings, erases.Lines()...), nil
}

// OtherStoreNotes returns a note for each of the cluster's backup stores that is not at where, the location of store. It
// may still be the same store, under another mount point.
func OtherStoreNotes(ctx context.Context, store backup.Store, where string) (notes []string) {
	own, _ := place.Here("").Parse(where)          // The store has been opened.
	policies, _ := backup.ReadPolicies(ctx, store) // The copy warns of corrupt policies.

	for _, other := range policies.EnabledStores() {
		if other != strings.TrimRight(own.String(), "/") {
			notes = append(notes, "the cluster backed up to "+other+"; if that is a different and more recent store, "+
				"restore from it instead, or its later user deletions may be lost")
		}
	}
	return notes
}

// Voters returns backup.Policies.Voters of a store, or nil if they cannot be read, which must not prevent a restore.
func Voters(ctx context.Context, where string, identity []string) map[string]string {
	store, err := open(ctx, where, identity)
	if err != nil {
		return nil
	}

	policies, _ := backup.ReadPolicies(ctx, store) // The copy warns of corrupt policies.
	return policies.Voters
}

func pointOf(r archive.Resolved, pinned archive.Target) Point {
	p := Point{
		Target:       pinned.String(),
		ClusterID:    r.Backup.ClusterID,
		History:      r.Backup.History,
		Backup:       r.Backup.ID,
		UsesLog:      pinned.NeedsLog(),
		Index:        r.Upto,
		Time:         r.Target.Moment,
		Bytes:        r.Backup.Bytes + r.LogBytes(),
		Capabilities: r.Capabilities(),
	}

	switch {
	case !pinned.NeedsLog():
		p.Time = cmp.Or(r.Backup.Until, r.Backup.TakenAt)
	case r.Target.Latest:
		p.Time = r.Range.To
	}
	return p
}

// open opens an existing store for reading. It fails if the store is encrypted and there is no identity.
func open(ctx context.Context, where string, identity []string) (*crypt.Store, error) {
	parsed, err := place.Here("").Parse(where)
	if err != nil {
		return nil, err
	}

	var root backup.Store = backup.Dir{Path: parsed.Dir}
	if parsed.Bucket != "" {
		root, err = bucket.Open(parsed.Bucket)
	} else {
		_, err = os.Stat(parsed.Dir)
	}
	if err != nil {
		return nil, err
	}

	var keys crypt.Keys
	if len(identity) > 0 {
		keys.Identities, err = crypt.ParseIdentities("--identity", identity)
		if err != nil {
			return nil, err
		}
	}

	store := crypt.New(root, keys)
	recipients, err := store.Recipients(ctx)
	if recipients != nil && len(identity) == 0 {
		return nil, &crypt.NoIdentityError{Recipients: recipients}
	}
	return store, err
}

// Pin returns a target that keeps referring to the end of p even after the store has grown.
func Pin(ctx context.Context, store backup.Store, p archive.Plan, t archive.Target) (archive.Target, error) {
	switch {
	case !t.NeedsLog(), t.Latest && len(p.Segments) == 0:
		return archive.Target{ID: p.Backup.ID}, nil
	case !t.Moment.IsZero():
		return t, nil
	}

	catalog, err := backup.Scan(ctx, store)
	return archive.Pinned(cmp.Or(t.Index, p.Range.LastIndex), p.Backup.History, catalog.All()), err
}

// Lacks describes the shards missing from b, or returns "" if b is complete.
func Lacks(b backup.Backup) string {
	var numbers []string
	for _, n := range b.MissingShards {
		numbers = append(numbers, strconv.Itoa(n))
	}

	switch len(numbers) {
	case 0:
		return ""
	case 1:
		return "PARTIAL: without shard " + numbers[0]
	}
	return "PARTIAL: without shards " + strings.Join(numbers, ", ")
}

// PartialNotes returns a note for each partial backup in all.
func PartialNotes(all []backup.Backup) (notes []string) {
	for _, b := range all {
		if what := Lacks(b); what != "" {
			notes = append(notes, b.Short()+" is "+what)
		}
	}
	return notes
}
