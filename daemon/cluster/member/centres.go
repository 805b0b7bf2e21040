package member

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/codes"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// centresEvery is how often the leader checks whether any collection's IVF centroids need retraining.
	centresEvery = 5 * time.Second
	// centresRest is the pause after a training round, as a multiple of the round's duration. It is capped at
	// centresLongestRest.
	centresRest        = 3
	centresLongestRest = 15 * time.Second
)

// trainer computes the IVF centroids for large collections' embeddings while this member is the leader. The
// pending work is derived from the state, so a new leader needs nothing from the previous one.
type trainer struct {
	leads func() *lifecycle.Opening // returns nil unless this member is the leader
	log   *slog.Logger

	// settled holds the digests of the embeddings and the indexes when no training was last due. Signals do
	// not change them.
	settled [2]state.Sum
}

// run trains centroids and proposes them until ctx ends.
func (t *trainer) run(ctx context.Context, b beat.Beat) {
	var rested time.Time
	for range b.Ticks(ctx, centresEvery) {
		start := time.Now()
		if start.Before(rested) {
			continue
		}
		applied, err := t.next(ctx)
		if applied != nil {
			err = applied(ctx)
		}
		if err != nil && ctx.Err() == nil && t.leads() != nil {
			t.log.Warn("centres of embeddings not updated; will try again", slog.Any("err", err))
		}
		rested = time.Now().Add(min(centresRest*time.Since(start), centresLongestRest))
	}
}

// next trains and proposes centroids for the first collection that needs them. applied waits until this
// member has applied the record, and is nil if there was nothing to propose.
func (t *trainer) next(ctx context.Context) (applied func(context.Context) error, err error) {
	o := t.leads()
	if o == nil || o.Quarantine != nil {
		return nil, nil
	}
	view := o.Replica.View()
	defer func() { _ = view.Close() }()
	name, plan, err := t.due(view)
	if plan == nil {
		return nil, err
	}
	start := time.Now()
	data, err := t.train(ctx, o, plan)
	if err != nil {
		return nil, fmt.Errorf("collection %q: %w", name, err)
	}
	write := command.Write{Records: []command.Record{command.Centres{Collection: name, Data: data}}}
	wait, err := o.Replica.Begin(command.EncodeWrite(write), consensus.AckQuorum)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		_, err := wait(ctx)
		if err == nil {
			t.log.Info("centres of embeddings replaced", slog.String("collection", name), slog.Duration("took", time.Since(start)))
		}
		return err
	}, nil
}

// due returns the first collection that needs new centroids. plan is nil if there is none.
func (t *trainer) due(view *state.View) (name string, plan *codes.Plan, err error) {
	features, err := apply.Features(view)
	sums := view.Position().Digest.Sums
	if err != nil || !features.Has(ident.CapFinding) || len(sums) < entity.Sums {
		return "", nil, err
	}
	now := [2]state.Sum{sums[entity.SumEmbeddings], sums[entity.SumIndexes]}
	if now == t.settled {
		return "", nil, nil
	}
	schemas, err := apply.LoadSchemas(view)
	if err != nil {
		return "", nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(schemas)) {
		plan, err = codes.Survey(view, schemas[name], codes.ListsFrom)
		if err != nil {
			return "", nil, fmt.Errorf("collection %q: %w", name, err)
		} else if plan != nil {
			return name, plan, nil
		}
	}
	t.settled = now
	return "", nil, nil
}

// train executes plan, and aborts if o loses leadership. Only a leader can propose the result, and the plan's
// view would prevent the replica from closing.
func (t *trainer) train(ctx context.Context, o *lifecycle.Opening, plan *codes.Plan) (data []byte, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		data, err = plan.Train(ctx)
	}()
	for {
		select {
		case <-done:
			return data, err
		case <-time.After(indexEvery):
			if now := t.leads(); now == nil || now.Replica != o.Replica {
				cancel()
			}
		}
	}
}
