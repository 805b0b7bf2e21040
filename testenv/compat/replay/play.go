package replay

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// The limits of the replay are low, so that a short log reaches them.
const (
	maxKeys        = 64
	maxCollections = 20
	maxClusters    = 2
	maxSources     = 3
)

// derivedTables are the tables outside the digest that must not change either: void records, which decide what shards and change
// feeds get, and the ranks, numbers, terms and codes of items, which a member takes over from the snapshot of another version.
const derivedTables = "\x0d\x0c\x11\x12\x1a"

// Result is what a version makes of a log.
type Result struct {
	// Facts has lines of the form "step <tab> subject <tab> value", in the order of the log. No value has prose.
	Facts []string
	// Refusals has the refusals of each step, with their details, by the name of the step.
	Refusals map[string][]command.Refusal
}

// player applies a log to a replicated state, and to one copy of each shard.
type player struct {
	Result
	fs      vfs.FS
	stores  []*state.Store // the replicated state, then the copies
	machine *apply.Machine
	shards  shards
	step    string
}

// Play applies the steps of a log in memory, each in a batch of its own.
func Play(steps []Step) (Result, error) {
	p, err := play(steps)
	return p.Result, errors.Join(err, p.close())
}

// play is Play, but leaves the stores open. The caller closes the player, also after an error.
func play(steps []Step) (p *player, err error) {
	p = &player{fs: vfs.NewMem(), Result: Result{Refusals: map[string][]command.Refusal{}}}
	for i, step := range steps {
		p.step = step.Name
		if i == 0 {
			err = p.begin(step.Data)
		} else {
			err = p.apply(&pb.Entry{Term: new(uint64(1)), Index: new(uint64(i + 1)), Type: step.Type.Enum(), Data: step.Data})
		}
		if err == nil {
			err = p.describeState()
		}
		if err != nil {
			return p, fmt.Errorf("step %q: %w", step.Name, err)
		}
	}
	return p, nil
}

func (p *player) close() (err error) {
	for _, store := range p.stores {
		err = errors.Join(err, store.Close())
	}
	return err
}

func (p *player) fact(subject, format string, args ...any) {
	p.Facts = append(p.Facts, p.step+"\t"+subject+"\t"+fmt.Sprintf(format, args...))
}

// begin creates the replicated state from the roster of the genesis record.
func (p *player) begin(record []byte) error {
	roster, err := membership.DecodeRoster(record)
	if err != nil {
		return err
	}
	first := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: membership.Genesis{Members: roster.Members}.ConfState()}
	store, err := p.create(first, func(b *state.Batch) error { return bootstrap(b, roster) })
	if err != nil {
		return err
	}
	p.machine, err = apply.New(store)
	if err != nil {
		return err
	}
	p.fact("limits", "%d keys, %d collections", p.machine.MaxKeys, p.machine.MaxCollections)
	p.machine.MaxKeys, p.machine.MaxCollections = maxKeys, maxCollections
	lowerNewerLimits(p.machine)
	return nil
}

// create returns a new store, which close closes.
func (p *player) create(at state.Position, fill func(*state.Batch) error) (*state.Store, error) {
	opts := state.Options{FS: p.fs, Dir: fmt.Sprint("/state-", len(p.stores))}
	if err := state.Create(opts, at, fill); err != nil {
		return nil, err
	}
	store, err := state.Open(opts)
	if err != nil {
		return nil, err
	}
	p.stores = append(p.stores, store)
	return store, nil
}

func (p *player) apply(e *pb.Entry) error {
	run := &apply.Run{Entries: []*pb.Entry{e}}
	if err := p.machine.Apply([]*apply.Run{run}); err != nil {
		return err
	}
	for i, outcome := range run.Outcomes[0] {
		p.describeOutcome(i, outcome)
	}
	for _, conf := range run.Conf {
		p.fact("configuration", "refused %t, voters %v, learners %v", conf.Refused, conf.State.GetVoters(), conf.State.GetLearners())
	}
	if len(run.RostersRefused) > 0 {
		p.fact("roster", "refused")
	}
	return p.shards.follow(p, e)
}

func (p *player) describeOutcome(write int, o command.Outcome) {
	var codes strings.Builder
	for _, r := range o.Refused {
		fmt.Fprintf(&codes, ", %d %s", r.Record, r.Code)
	}
	p.Refusals[p.step] = append(p.Refusals[p.step], o.Refused...)
	if o.Denied != nil {
		codes.WriteString(", denied " + o.Denied.Code)
		p.Refusals[p.step] = append(p.Refusals[p.step], *o.Denied)
	}
	p.fact(fmt.Sprint("write ", write), "created %t, version %d, first %d%s", o.Created, o.Version, o.First.Index, &codes)
}

func (p *player) describeState() error {
	p.fact("digest", "%.16s", p.stores[0].Position().Digest.Total())
	derived, err := derivedSums(p.stores[0])
	p.fact("derived", "%s", derived)
	return err
}

// derivedSums returns the sum of each of derivedTables in a store.
func derivedSums(store *state.Store) (string, error) {
	view := store.NewView()
	var sums []string
	var summer state.Summer
	var err error
	for _, table := range []byte(derivedTables) {
		var sum state.Sum
		it := view.Iter([]byte{table}, []byte{table + 1})
		for ok := it.First(); ok; ok = it.Next() {
			sum = sum.Plus(summer.Pair(it.Key(), it.Value()))
		}
		err = errors.Join(err, it.Close())
		sums = append(sums, fmt.Sprintf("%02x:%.8s", table, sum))
	}
	return strings.Join(sums, " "), errors.Join(err, view.Close())
}
