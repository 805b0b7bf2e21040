package load

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// maxWindow is the maximum number of parts in flight. The leader appends them to the log in order.
	maxWindow = 4
	// linger is how long an incomplete part waits for more lines before it is sent.
	linger = 50 * time.Millisecond
)

// sender sends the parts of one load. It is owned by one goroutine.
type sender struct {
	client *client.Client
	job    Job
	in     *input
	retry  *client.Retrier
	pace   *pace
	result Result

	queue []*part     // read but not yet decided, in order
	ended bool        // the input is exhausted
	read  Position    // after the last line that was read
	hash  hash.Cloner // hash state after the lines up to read

	// stored is the last known state of the source. While it is ahead of the queue, lines are skipped.
	stored api.Source
	// unattributed counts the refusals in stored that result does not include yet. lost counts the lines that
	// this load has probably applied, without getting a response, since the last call to attribute.
	unattributed, lost uint64
}

// response is the outcome of one request.
type response struct {
	ack  api.Ack
	err  error
	took time.Duration
}

func newSender(c *client.Client, job Job, in *input) *sender {
	s := &sender{client: c, job: job, in: in, retry: job.retrier(), pace: newPace(), hash: sha256.New().(hash.Cloner)}
	if job.From != nil {
		s.read, s.result.Cursor = *job.From, job.From.Mark
	}
	return s
}

// run sends all parts.
func (s *sender) run(ctx context.Context) error {
	if err := s.await(ctx); err != nil || len(s.queue) == 0 {
		return err
	}
	if s.job.Source == "" {
		return s.sendPlain(ctx)
	}
	name := s.job.Source
	if name == ByContent {
		name = contentName(s.queue[0].body(1))
	}
	s.stored, s.result.Source = api.Source{Name: name, Collection: s.job.Collection}, name
	err := s.open(ctx)
	if err == nil {
		err = s.storeAliases(ctx)
	}
	if err == nil {
		s.retry.Progressed() // skipping may take longer than Job.Patience
		err = s.sendOnce(ctx)
	}
	return err
}

// open reads the position of the source, and deletes it if the load starts over.
func (s *sender) open(ctx context.Context) error {
	if err := s.refresh(ctx); err != nil {
		return err
	}
	if s.job.From != nil {
		if s.stored.SourcePosition != *s.job.From {
			return &MovedError{Stored: s.stored, Lines: s.job.From.Lines}
		}
		s.unattributed = 0
		return nil
	}
	// If every line was refused, none can count twice, and the user has probably corrected the collection since.
	if old := s.stored; old.Lines == 0 || !s.job.Again && old.Refused < old.Lines {
		return nil
	}
	err := s.retry.Do(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		err := s.client.ForgetSource(ctx, s.stored)
		if moved(err) {
			return client.Permanent(err)
		}
		return err
	})
	if moved(err) && s.job.Again {
		return fmt.Errorf("another load of this input is running: %w", err)
	} else if err != nil && !moved(err) {
		return err
	}
	s.stored.Refused, s.unattributed = 0, 0
	return s.refresh(ctx)
}

// refresh reads the position of the source.
func (s *sender) refresh(ctx context.Context) error {
	return s.retry.Do(ctx, func(ctx context.Context) error {
		now, err := s.client.StoredSource(ctx, s.stored.Collection, s.stored.Name)
		if err == nil {
			s.unattributed += now.Refused - min(now.Refused, s.stored.Refused)
			s.stored = now
		}
		return err
	})
}

// sendOnce sends the parts that follow the stored position. After a failure it reads the position again.
func (s *sender) sendOnce(ctx context.Context) error {
	for {
		if err := s.skip(ctx); err != nil {
			return err
		}
		failure, err := s.pipeline(ctx)
		if err != nil || failure == nil {
			return err
		}
		before := s.stored.Lines
		if !moved(failure) {
			if err := s.retry.Pause(ctx, failure); err != nil {
				return err
			}
		}
		if err := s.refresh(ctx); err != nil {
			return err
		}
		if s.stored.Lines > before {
			s.retry.Progressed()
		} else if moved(failure) { // the refusal is still unexplained, so back off before retrying
			if err := s.retry.Pause(ctx, failure); err != nil {
				return err
			}
		}
	}
}

// pipeline sends parts, several at a time, until all are decided or a request has failed. It returns the error of that request as
// failure, and an error that ends the load as err. When it returns, no request is running.
func (s *sender) pipeline(ctx context.Context) (failure, err error) {
	requests, cancel := context.WithCancel(ctx)
	sent := 0 // s.queue[:sent] is in flight
	defer func() {
		defer cancel()
		// If another load is ahead, let the requests finish. The cluster is responding, and only its
		// responses show which load applied a part.
		if !moved(failure) {
			cancel()
		}
		for _, p := range s.queue[:sent] {
			if p.response != nil {
				p.note((<-p.response).err)
			}
		}
	}()
	for window := 1; ; { // the window grows with each response, to go easy on a recovering cluster or a slow network
		for ; sent < min(window, len(s.queue)); sent++ {
			s.start(requests, s.cut(sent))
		}
		if sent == 0 {
			if err := s.await(ctx); err != nil || len(s.queue) == 0 {
				return nil, err
			}
			continue
		}
		var next <-chan *part
		if !s.ended && len(s.queue) < window {
			next = s.in.full
		}
		select {
		case p, ok := <-next:
			s.enqueue(p, ok)
		case r := <-s.queue[0].response:
			p := s.queue[0]
			s.adapt(p, r)
			if r.err != nil {
				p.note(r.err)
				return r.err, nil
			}
			s.queue, sent = s.queue[1:], sent-1
			s.stored.SourcePosition = p.to
			s.stored.Refused += uint64(len(r.ack.Refused))
			if err := s.settle(p, len(p.lines), p.from.Lines, r.ack); err != nil {
				return nil, err
			}
			window = min(window+1, maxWindow)
		}
	}
}

// note records err as the outcome of p's request when the pipeline is aborted. The position must be reread
// afterwards.
func (p *part) note(err error) {
	p.response = nil
	problem, ok := errors.AsType[*api.Problem](err)
	p.unknown = p.unknown || !ok || problem.Effect != api.EffectNone
}

// start sends p in the background. The outcome arrives on p.response.
func (s *sender) start(ctx context.Context, p *part) {
	query := partQuery(s.query(), s.job.Collection, p.from, p.to.Mark)
	name, body, done := s.stored.Name, p.body(len(p.lines)), make(chan response, 1)
	if s.job.Rewrite != nil {
		body = s.job.Rewrite(body)
	}
	p.response = done
	timeout := s.pace.timeout()
	go func() {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()

		began := time.Now()
		ack, err := s.client.SendPart(ctx, name, query, body)
		done <- response{ack, err, time.Since(began)}
	}()
}

// cut returns s.queue[i], after splitting off any lines beyond the current request size into a new part.
//
// REQUIRES: the part is not in flight.
func (s *sender) cut(i int) *part {
	p := s.queue[i]
	n := p.linesWithin(s.pace.bytes)
	if n == len(p.lines) {
		return p
	}

	rest := *p
	rest.before = clone(p.before)
	rest.from = s.positionAfter(p, n, rest.before)
	rest.lines = p.lines[n:]
	s.queue = slices.Insert(s.queue, i+1, &rest)

	p.to, p.lines = rest.from, p.lines[:n]
	return p
}

// adapt updates the request size from the response to p. It ignores failures caused by another load being
// ahead, which are unrelated to size.
func (s *sender) adapt(p *part, r response) {
	sent := len(p.body(len(p.lines)))
	if r.err == nil {
		s.pace.succeeded(sent, r.took)
	} else if !moved(r.err) {
		s.pace.failed(sent, r.took)
	}
}

// partQuery adds a part's start position, from, and its end mark to query.
func partQuery(query url.Values, collection string, from Position, mark string) url.Values {
	query.Set("collection", collection)
	query.Set("from", strconv.FormatUint(from.Lines, 10))
	if from.Mark != "" {
		query.Set("from_mark", from.Mark)
	}
	if mark != "" {
		query.Set("mark", mark)
	}
	return query
}

// query returns the parameters that control how the cluster parses the lines.
func (s *sender) query() url.Values {
	query := url.Values{}
	if s.job.Feed {
		query.Set("lines", "feed")
	}
	if s.job.Nested {
		query.Set("attrs", "nested")
	}
	if s.job.Undated {
		query.Set("undated", "true")
	}
	if s.job.Merge {
		query.Set("merge", "true")
	}
	return query
}

// settle reports the first n lines of p, which the cluster has acknowledged. In ack, the first line of p has the number base+1.
func (s *sender) settle(p *part, n int, base uint64, ack api.Ack) error {
	s.retry.Progressed()
	refused := uint64(len(ack.Refused))
	s.result.Applied += uint64(n) - refused
	s.result.Refused += refused
	s.result.Index = max(s.result.Index, ack.Index)
	err := p.report(s.job.Refused, base, ack.Refused)
	s.advance(p, n)
	return err
}

// report passes refused lines of p to a callback, which may be nil. The first line of p has the number base+1.
func (p *part) report(callback func(Refusal) error, base uint64, refused []api.LineRefusal) error {
	for _, r := range refused {
		if r.Line <= base || r.Line-base > uint64(len(p.lines)) {
			return fmt.Errorf("the response refuses line %d, which was not in the request", r.Line)
		}
		if callback == nil {
			continue
		}
		if err := callback(Refusal{Line: p.line(int(r.Line - base - 1)), Code: r.Code, Detail: r.Detail}); err != nil {
			return err
		}
	}
	return nil
}

// advance counts the first n lines of p as decided.
func (s *sender) advance(p *part, n int) {
	s.result.Lines += uint64(n)
	s.result.Cursor = p.lines[n-1].cursor
	if s.job.Progress != nil {
		s.job.Progress(s.result)
	}
}

// await returns when the queue has a part, or the input has ended.
func (s *sender) await(ctx context.Context) error {
	if len(s.queue) > 0 {
		return nil
	}
	tick := time.NewTicker(linger)
	defer tick.Stop()
	for len(s.queue) == 0 && !s.ended {
		select {
		case p, ok := <-s.in.full:
			s.enqueue(p, ok)
		case <-tick.C:
			if p := s.in.take(); p != nil {
				s.enqueue(p, true)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// enqueue appends p to the queue. If ok is false, it marks the end of the input instead.
func (s *sender) enqueue(p *part, ok bool) {
	s.ended = !ok
	if s.ended {
		return
	}
	p.from, p.before = s.read, clone(s.hash)
	p.to = s.positionAfter(p, len(p.lines), s.hash)
	s.read, s.queue = p.to, append(s.queue, p)
}

// positionAfter returns the position after the first n lines of p. h must be the hash state before p, and is
// advanced past those lines.
func (s *sender) positionAfter(p *part, n int, h hash.Cloner) Position {
	at := Position{Lines: p.from.Lines + uint64(n), Mark: p.lines[n-1].cursor}
	if s.job.From == nil && s.job.Source != "" {
		_, _ = h.Write(p.body(n)) // a hash does not fail
		at.Mark = hex.EncodeToString(h.Sum(nil))
	}
	return at
}

func clone(h hash.Cloner) hash.Cloner {
	c, err := h.Clone()
	if err != nil {
		panic(err) // SHA-256 can be cloned
	}
	return c
}
