package apply

import (
	"errors"
	"fmt"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/state"
)

// rowCacheBytes bounds the decoded rows kept between two calls: about 150,000 rows. A signal for an item that
// is not among them requires a read of the store, and costs about five times as much as one for a cached
// item.
const rowCacheBytes = 32 << 20

// Run is a range of committed entries and the results of applying them. The caller sets Entries; Apply sets
// the rest.
type Run struct {
	Entries []*pb.Entry // contiguous; read-only

	// Outcomes has one element for each entry, with one outcome for each of its writes; nil for an entry of
	// another kind. It is shorter than Entries only if Apply returned an error.
	Outcomes [][]command.Outcome
	// Conf has one element for each configuration change among the entries, in their order.
	Conf []Conf
	// Roster is the last roster applied; nil if there was none.
	Roster *membership.Roster
	// Placed reports that the placement of shards changed.
	Placed bool
	// Checks has the checks among the entries, each with the digest of the state right after it.
	Checks []*Check
	// Deliveries has one element for each delivery of an outbox among the entries, in their order.
	Deliveries []Delivery
	// RostersRefused has the indexes of entries with a roster (not configuration changes) or a placement whose
	// version did not follow the one in force.
	RostersRefused []uint64
}

// Check is an entry at which members compare their states.
type Check struct {
	ID ident.EntryID
	// Trusted is the member whose digest is the reference, whatever the majority has; 0: that of the majority
	// is.
	Trusted ident.MemberID
	// Conf is the configuration in force. Read-only.
	Conf   *pb.ConfState
	Digest state.Digest
}

// Conf is the result of one configuration change.
type Conf struct {
	Index  uint64
	Change *pb.ConfChangeV2
	// State is the configuration in force after the entry. Read-only.
	State *pb.ConfState
	// Refused reports that the entry changed nothing, and Detail why. The change must not be passed to raft.
	Refused bool
	Detail  string
}

// Machine applies the entries of one group. It is owned by one goroutine, except for Convert.
type Machine struct {
	store  *state.Store
	rows   *rowCache
	isCopy bool // of a shard: its index is not compared with that of others

	// committing is held while a batch is made. Convert needs it for columns, pos and failed.
	committing sync.Mutex
	columns    *column.Writer
	converter  column.Converter // Only Convert uses it, and needs no lock for that.

	// Copies of parts of the committed state.
	pos         state.Position
	collections Schemas
	roster      uint64 // version; 0 if the group has none
	history     ident.History
	features    ident.Capabilities
	placement   shard.Placement
	receipts    entity.Receipts
	outboxes    outboxes
	indexes     map[entity.CollectionID]*index
	documents   documents
	lookahead   lookahead
	// allowance is what one entry may index. Only tests change it.
	allowance allowance

	interactions interactions
	hub          entity.Hub

	// spareUsers is the memory of the last txn.users. Growing that again in each batch was a quarter of the garbage of a signal.
	spareUsers overlay[userKey, userItems]

	// recentUsers has the seen users that the store or the current batch is known to have.
	recentUsers recentUsers
	// tracked caches whether a collection has a set of seen users, in the store or the current batch.
	tracked overlay[entity.CollectionID, bool]

	receiptFilters map[uint32]*hashFilter // by period
	deletedUsers   deletedUsers

	// lastDeleted is the highest id of a deleted collection, and sweeps the number of those that have keys left.
	lastDeleted entity.CollectionID
	sweeps      int

	// voidsAfter is the index after which the state has the void records of every entry.
	voidsAfter uint64
	// lastChange is a place after which no change feed has a change; zero: none is known.
	lastChange entity.Place

	// LogFirst returns the first index of the log, below which no void records are needed. nil: none is dropped.
	LogFirst func() uint64

	// MaxKeys, MaxCollections and MaxClusters limit the numbers of idempotency keys, of collections, and of clusters
	// in the event hub. All members must use the same limits to reach the same state: only tests of the limits change
	// them.
	MaxKeys, MaxCollections, MaxClusters int
	// MaxSources likewise limits the sources of a collection; 0: entity.MaxSources.
	MaxSources int

	// failed is the first error; every later call returns it. The cache may then hold uncommitted rows.
	failed error
}

// New returns a Machine that continues at the position of store. No other code may commit to store.
func New(store *state.Store) (*Machine, error) {
	m := &Machine{
		store:     store,
		rows:      newRowCache(rowCacheBytes),
		pos:       store.Position(),
		documents: newDocuments(),
		allowance: allowance{entryItems, entryBytes},

		receiptFilters: map[uint32]*hashFilter{},

		MaxKeys: entity.MaxKeys, MaxCollections: entity.MaxCollections, MaxClusters: entity.MaxHubClusters,
	}
	view := store.NewView()
	defer view.Close()

	// This comes first, because the records of a newer version would otherwise look like damage.
	var err error
	if m.features, err = Features(view); err != nil {
		return nil, err
	}
	if err := understood(m.features); err != nil {
		return nil, err
	}

	if m.pos.Digest.Version != entity.DigestVersion { // a new member, or written by an older binary
		if m.pos.Digest, err = Digest(view, 1); err != nil {
			return nil, fmt.Errorf("digest the state at %s: %w", m.pos.Applied, err)
		}
	}
	if m.collections, err = LoadSchemas(view); err != nil {
		return nil, err
	}
	if err := m.loadDeletions(view); err != nil {
		return nil, fmt.Errorf("load the deleted collections: %w", err)
	}
	if err := m.loadReceipts(view); err != nil {
		return nil, fmt.Errorf("load the count of receipts: %w", err)
	}
	if err := m.loadDeletedUsers(view); err != nil {
		return nil, fmt.Errorf("load the deleted users: %w", err)
	}
	roster, err := Roster(view)
	if err != nil {
		return nil, err
	}
	m.roster = roster.Version
	m.history = roster.History
	if m.placement, err = Placement(view); err != nil {
		return nil, err
	}
	if m.outboxes, err = loadOutboxes(view, roster); err != nil {
		return nil, fmt.Errorf("load what was delivered: %w", err)
	}
	if err := m.loadIndexes(view); err != nil {
		return nil, err
	}
	if err := m.loadInteractions(view); err != nil {
		return nil, fmt.Errorf("load the generations of interactions: %w", err)
	}
	if m.hub, err = Hub(view); err != nil {
		return nil, err
	}
	if err := m.loadVoids(view); err != nil {
		return nil, fmt.Errorf("load the span of void records: %w", err)
	}
	if err := m.loadColumns(); err != nil {
		return nil, fmt.Errorf("load the columns: %w", err)
	}
	if err := m.moveRanks(view); err != nil {
		return nil, fmt.Errorf("move the ranks of an older binary: %w", err)
	}
	return m, nil
}

// Roster returns the roster in a group's state; the zero Roster if there is none.
func Roster(view *state.View) (membership.Roster, error) {
	return loadRecord(view, entity.RosterKey(), "roster", membership.DecodeRoster)
}

// Schemas are the collections of a cluster, by name.
type Schemas map[string]*entity.Collection

// LoadSchemas returns the collections in a group's state.
func LoadSchemas(view *state.View) (Schemas, error) {
	all := Schemas{}
	it := view.Iter(entity.CollectionBounds())
	for ok := it.First(); ok; ok = it.Next() {
		c, err := entity.DecodeCollection(entity.CollectionName(it.Key()), it.Value())
		if err != nil {
			return nil, errors.Join(fmt.Errorf("load collections: %w", err), it.Close())
		}
		all[c.Name] = &c
	}
	return all, it.Close()
}

func (m *Machine) loadReceipts(view *state.View) error {
	record, ok, err := view.Get(entity.ReceiptsKey())
	if err != nil || !ok {
		return err
	}
	m.receipts, err = entity.DecodeReceipts(record)
	return err
}

// Apply applies the entries of runs, which must follow the position, and sets the results in runs. It commits
// one batch, or more if there are checks: a check ends a batch, so that the digest of exactly its index is
// known. When Apply returns nil, the store shows all effects; they are durable once the store is flushed.
//
// At an entry that this binary does not understand, Apply returns a *command.UnknownKindError: the entries
// before it are committed, that entry and the later ones have no effect. After any other error nothing more
// is committed. After either error the Machine is unusable: every later call returns the error.
func (m *Machine) Apply(runs []*Run) error {
	m.committing.Lock()
	defer m.committing.Unlock()
	if m.failed != nil {
		return m.failed
	}
	m.failed = m.apply(runs)
	return m.failed
}

func (m *Machine) apply(runs []*Run) error {
	for _, run := range runs {
		run.Outcomes = make([][]command.Outcome, 0, len(run.Entries))
	}
	for {
		more, err := m.batch(runs)
		if err != nil || !more {
			return err
		}
	}
}

// batch applies the entries of runs that have no outcome yet in one batch, up to the first check, which gets
// the digest after the batch. It reports whether there are more entries to apply.
func (m *Machine) batch(runs []*Run) (more bool, err error) {
	batch := m.store.NewBatch()
	defer batch.Close()
	t := txn{m: m, batch: batch, pos: m.pos}
	t.users = m.spareUsers
	defer func() { m.spareUsers = t.users.emptied() }()
	t.digest.begin(m.pos.Digest)
	stop := t.runs(runs)
	if _, unknown := errors.AsType[*command.UnknownKindError](stop); stop != nil && !unknown {
		return false, stop
	}
	if t.pos.Applied != m.pos.Applied {
		if err := t.commit(); err != nil {
			return false, fmt.Errorf("commit entries %d to %d: %w", m.pos.Applied.Index+1, t.pos.Applied.Index, err)
		}
	}
	m.pos = t.pos
	m.rows.evict()
	m.lookahead.release(m.indexes)
	if t.check != nil {
		t.check.Digest = m.pos.Digest
	}
	return (t.check != nil || t.full) && stop == nil, stop
}

// txn is one batch under construction, and the position after it.
type txn struct {
	m     *Machine
	batch *state.Batch
	pos   state.Position
	dirty []*cachedRow // in the order of their first change

	// storedItems has what the items that were read from the store add to the digest, so that replacing one reads it only once.
	storedItems map[*cachedRow]state.Sum
	// itemsAhead has records of items that the last bulk write has read, see readAhead.
	itemsAhead map[*cachedRow][]byte

	// featured reports that Machine.features changed.
	featured bool
	// placed reports that Machine.placement changed.
	placed bool
	// roster is the record of the roster that the batch puts in force; nil: no change.
	roster []byte
	// check is the check that ends the batch; nil: none so far.
	check *Check
	// full reports that this batch must be committed before the next entry, because that reads the store or the batch has enough work.
	full bool
	// indexes are the collections whose index changed, in the order of their first change.
	indexes []entity.CollectionID
	// merges reports that the batch has an index record.
	merges  bool
	terms   overlay[numbered, indexed]
	pending overlay[numbered, pending]
	// allowance is what the current entry may still index.
	allowance allowance
	// bulk reports that the allowance does not cover the items of the current write. They all become pending: the index would be
	// incomplete anyway, and so the other writes of the entry keep the allowance and do not wait.
	bulk bool
	// shrunk is by how many bytes the current entry has made the encoded terms of items smaller, and replaced is the size of the items that
	// the batch has read to delete or replace them. See work.go.
	shrunk, replaced int
	// schemas are the changed collections, in the order of their first change.
	schemas []*entity.Collection

	// digest is that of the state with the writes of the batch so far.
	digest digested

	hardNegs overlay[string, hardNeg] // by key in the store
	receipts overlay[receiptID, *receipt]
	users    overlay[userKey, userItems]
	aliases  overlay[string, []byte]              // counts and blocks, by key in the store
	sources  overlay[string, []byte]              // by key in the store; nil: deleted
	codes    overlay[blockKey, []byte]            // filled by commit
	centres  overlay[entity.CollectionID, []byte] // empty: deleted

	tombstones overlay[entity.User, entity.DeletedUser]

	// seenUsers has the batch's additions to the collections' sets of seen users.
	seenUsers overlay[seenUser, struct{}]

	// generations are the collections whose generations of interactions changed, in the order of their first change.
	// salted reports that the salt was made.
	generations []entity.CollectionID
	salted      bool

	delivered  overlay[ident.Incarnation, *entity.Delivered] // by origin; nil: deleted
	deliveries []Delivery                                    // of the current entry
	forgot     bool                                          // Machine.outboxes.forgotten changed

	events   overlay[string, eventRow] // by cluster
	hubMoved bool                      // Machine.hub changed

	// counted reports that Machine.receipts changed. Receipts of periods before dropBefore are deleted.
	counted    bool
	dropBefore uint32

	// changes counts the changes of the current entry so far, and void has those without an effect.
	changes uint64
	void    entity.Void
	// voidUsers has the signals of the current entry that count without their users, see entity.VoidUser.
	voidUsers entity.Void
	// voidCounts has the signals of the current entry that only reach the histories of their users, see entity.VoidCount.
	voidCounts entity.Void
	// voidPrivate has the user deletions of the current entry that limited keys must not see, see entity.VoidPrivate.
	voidPrivate entity.Void
	// paused reports that no write was made in the quietMillis before the current entry.
	paused bool

	key, value []byte // scratch
}

func (t *txn) runs(runs []*Run) error {
	for _, run := range runs {
		for _, e := range run.Entries[len(run.Outcomes):] {
			if err := t.entry(run, e); err != nil {
				return fmt.Errorf("apply entry %d/%d: %w", e.GetTerm(), e.GetIndex(), err)
			}
			if t.full {
				return nil
			}
			run.Deliveries = append(run.Deliveries, t.deliveries...)
			t.deliveries = t.deliveries[:0]
			if t.check != nil {
				return nil
			}
		}
	}
	return nil
}

func (t *txn) entry(run *Run, e *pb.Entry) (err error) {
	if e.GetIndex() != t.pos.Applied.Index+1 || e.GetTerm() < t.pos.Applied.Term {
		return fmt.Errorf("it does not follow entry %s", t.pos.Applied)
	}
	var outcomes []command.Outcome
	switch e.GetType() {
	case pb.EntryNormal:
		outcomes, err = t.normal(run, e)
	case pb.EntryConfChange, pb.EntryConfChangeV2:
		err = t.confChange(run, e)
	default:
		err = &command.UnknownKindError{What: "raft entry type", Number: uint64(e.GetType())}
	}
	if err != nil || t.full {
		return err
	}
	run.Outcomes = append(run.Outcomes, outcomes)
	t.pos.Applied = ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()}
	return nil
}

func (t *txn) normal(run *Run, e *pb.Entry) ([]command.Outcome, error) {
	entry, err := command.Decode(e.GetData())
	if err != nil {
		return nil, err
	}
	reads := entry.Index != 0 || entry.Sweep != 0 || entry.Kind == command.KindFeature || entry.Kind == command.KindReserve
	if (reads || t.replaced >= maxReplacedBytes) && t.pos.Applied != t.m.pos.Applied {
		t.full = true
		return nil, nil
	}
	switch entry.Kind {
	case command.KindWrites:
		t.paused = entry.Stamp.Millis()-t.pos.Stamp.Millis() >= quietMillis
		t.pos.Stamp = max(t.pos.Stamp, entry.Stamp)
		return t.writes(entry, ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()})
	case command.KindRoster:
		roster, err := membership.DecodeRoster(entry.Roster)
		if err != nil {
			return nil, err
		}
		if roster.Version != t.m.roster+1 {
			run.RostersRefused = append(run.RostersRefused, e.GetIndex())
			return nil, nil
		}
		t.setRoster(run, roster, entry.Roster)
	case command.KindFeature:
		return nil, t.feature(entry.Features)
	case command.KindPlacement:
		return nil, t.place(run, entry.Placement, ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()})
	case command.KindSalvage:
		return nil, t.salvage(entry.Salvaged, e.GetIndex())
	case command.KindReserve:
		return nil, t.reserve(e.GetIndex(), entry.Reserved)
	case command.KindErase:
		return nil, t.eraseUsers(*entry.Erase, ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()})
	case command.KindCheck:
		t.check = &Check{ID: ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()}, Trusted: entry.Trusted, Conf: t.pos.Conf}
		run.Checks = append(run.Checks, t.check)
	case command.KindEmpty:
	default:
		return nil, &command.UnknownKindError{What: "entry kind", Number: uint64(entry.Kind)}
	}
	return nil, nil
}

// confChange computes the next configuration, and takes over the roster in the entry. Either both change or
// neither does.
func (t *txn) confChange(run *Run, e *pb.Entry) error {
	change, err := decodeConfChange(e)
	if err != nil {
		return err
	}
	var roster membership.Roster
	record := change.GetContext()
	if len(record) > 0 { // raft's own leave-joint entry has none
		if roster, err = membership.DecodeRoster(record); err != nil {
			return err
		}
	}
	conf := Conf{Index: e.GetIndex(), Change: change, State: t.pos.Conf}
	next, err := nextConf(t.pos.Conf, change)
	if err == nil && len(record) > 0 && roster.Version != t.m.roster+1 {
		err = fmt.Errorf("roster version %d does not follow %d", roster.Version, t.m.roster)
	}
	if err != nil {
		conf.Refused, conf.Detail = true, err.Error()
	} else {
		conf.State, t.pos.Conf = next, next
		if len(record) > 0 {
			t.setRoster(run, roster, record)
		}
	}
	run.Conf = append(run.Conf, conf)
	return nil
}

func decodeConfChange(e *pb.Entry) (*pb.ConfChangeV2, error) {
	if e.GetType() == pb.EntryConfChangeV2 {
		var cc pb.ConfChangeV2
		if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
			return nil, fmt.Errorf("decode configuration change: %w", err)
		}
		return &cc, nil
	}
	var cc pb.ConfChange
	if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
		return nil, fmt.Errorf("decode configuration change: %w", err)
	}
	return cc.AsV2(), nil
}

// setRoster puts r, encoded as record, in force.
func (t *txn) setRoster(run *Run, r membership.Roster, record []byte) {
	t.roster = record
	t.m.roster = r.Version
	t.setOwners(r)
	t.enterHistory(r.History)
	run.Roster = &r
}

// loadRecord decodes the record under key. It returns the zero value if there is none, and with an error.
func loadRecord[T any](view *state.View, key []byte, what string, decode func([]byte) (T, error)) (T, error) {
	var value, zero T
	record, ok, err := view.Get(key)
	if err == nil && ok {
		value, err = decode(record)
	}
	if err != nil {
		return zero, fmt.Errorf("load %s: %w", what, err)
	}
	return value, nil
}
