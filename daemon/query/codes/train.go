package codes

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// ListsFrom is the approximate number of embeddings at which a collection gets centres. They are dropped
	// below half that number.
	ListsFrom = 30_000

	// A survey reads surveyBlocks blocks and samples surveyCodes codes from each.
	surveyBlocks = 128
	surveyCodes  = 8
	// fitLoss is the drop in fit that triggers retraining.
	fitLoss = vector.FitOne / 25
	// trialCodes is the number of searches that measure how many lists must be probed.
	trialCodes = 200
)

// Plan describes the retraining that a collection's centres need.
type Plan struct {
	source source
	codes  int    // estimated total
	sample []byte // codes from across the collection
}

// Survey samples a collection's codes, which takes milliseconds, and returns nil if the centres need no
// change. They are retrained when the collection has grown by half or shrunk to a third, or when its
// embeddings have drifted away from them. least is ListsFrom, or another number above 1,000.
func Survey(view *state.View, c *entity.Collection, least int) (*Plan, error) {
	if c.Sharded || c.Dimension == 0 {
		return nil, nil
	}
	p := &Plan{source: source{view, c.ID, c.Dimension}}
	centres, err := p.source.centres()
	if err != nil {
		return nil, err
	}
	if _, next, err := readIndex(view, c.ID); err != nil || centres == nil && int64(next) < int64(least) {
		return nil, err
	}
	if err := p.survey(); err != nil {
		return nil, err
	}
	switch {
	case centres == nil && p.codes < least:
		return nil, nil
	case centres == nil:
	case p.codes < least/2:
		p.codes = 0
	case p.codes < int(centres.Codes)/2*3 && p.codes > int(centres.Codes)/3 && centres.FitOf(p.sample) > centres.Fit-fitLoss:
		return nil, nil
	}
	return p, nil
}

// survey sets p.codes and p.sample from evenly spaced blocks.
func (p *Plan) survey() (err error) {
	s := p.source
	it := s.view.Iter(entity.CodesBounds(s.collection))
	defer closing.Into(&err, it)
	if !it.Last() {
		return nil
	}
	last := entity.CodesBlock(it.Key())
	if !it.First() {
		return nil
	}
	first := entity.CodesBlock(it.Key())
	span := int64(last-first) + 1
	read, found := min(span, surveyBlocks), int64(0)
	for i := range read {
		block, _, err := it.Get(entity.AppendCodesKey(nil, s.collection, first+uint32(i*span/read)))
		if err := errors.Join(err, vector.CheckBlock(block, s.size())); err != nil {
			return err
		}
		found += int64(vector.BlockCodes(block))
		kept := 0
		for _, code := range vector.Codes(block, s.size()) {
			kept++
			if kept > surveyCodes {
				break
			}
			p.sample = append(p.sample, code...)
		}
	}
	p.codes = int(found * span / read)
	return nil
}

// Train carries out p and returns the Data for a command.Centres. It reads all codes twice and takes seconds
// of CPU time. The view passed to Survey must still be open.
func (p *Plan) Train(ctx context.Context) ([]byte, error) {
	if p.codes == 0 {
		return nil, nil
	}
	s, size := p.source, p.source.size()
	lists, wanted := vector.ListsFor(p.codes-trialCodes, s.dimension)
	sample, err := p.draw(ctx, trialCodes+wanted)
	if err != nil {
		return nil, err
	}
	tried := min(trialCodes, len(sample)/size/2) * size // the survey may have counted too many
	centres, err := vector.Train(ctx, sample[tried:], s.dimension, min(lists, (len(sample)-tried)/size))
	if err != nil {
		return nil, err
	}
	trial := centres.NewTrial(sample[:tried])
	if err := p.scan(ctx, trial.Add); err != nil {
		return nil, err
	}
	// Record the survey's figures, so that surveying the same codes again does not trigger retraining.
	centres.Probes, centres.Codes, centres.Fit = trial.Probes(), uint32(p.codes), centres.FitOf(p.sample)
	return centres.Append(nil), nil
}

// draw returns a shuffled reservoir sample of n codes, or all codes if there are fewer.
func (p *Plan) draw(ctx context.Context, n int) ([]byte, error) {
	random, size := rand.New(rand.NewPCG(1, 2)), p.source.size()
	sample, seen := make([]byte, 0, n*size), 0
	err := p.scan(ctx, func(block []byte) {
		for _, code := range vector.Codes(block, size) {
			seen++
			at := random.IntN(seen)
			if seen <= n { // the code that was at this place moves to the end
				sample = sample[:seen*size]
				copy(sample[(seen-1)*size:], sample[at*size:])
			}
			if at < n {
				copy(sample[at*size:], code)
			}
		}
	})
	return sample, err
}

// scan calls do with every block.
func (p *Plan) scan(ctx context.Context, do func(block []byte)) error {
	lower, upper := entity.CodesBounds(p.source.collection)
	return p.source.view.Scan(lower, upper, func(_, block []byte) error {
		if err := errors.Join(ctx.Err(), vector.CheckBlock(block, p.source.size())); err != nil {
			return err
		}
		do(block)
		return nil
	})
}
