package httpd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Bounds of a stream. Unsettled are the parts under way, one that is read, and what the connection
// buffers: some 2 MiB.
const (
	partBytes = 128 << 10 // encoded, of one part; a record may go beyond
	partsMax  = 8         // begun and not settled

	// partReplacedBytes is the size of the stored items from which on a part takes no more lines that delete or replace some.
	partReplacedBytes = 4 << 20

	// overloadPoll is how often a part is offered again after it found a queue full. The stream is not read during
	// that time, which slows the client down.
	overloadPoll = 5 * time.Millisecond
)

// ingest takes records, one a line, and acknowledges them, on one request in both directions at once.
func (s *writes) ingest(w http.ResponseWriter, r *request) error {
	ack, err := r.params.ack(s.ack)
	if err != nil {
		return err
	}
	lines, err := r.params.choice("lines", "feed")
	if err != nil {
		return err
	}
	if _, err := r.params.nested(); err != nil {
		return err
	}
	merge, err := r.params.flag("merge")
	if err != nil {
		return err
	}
	put := s.data.Begin
	if merge {
		put = s.data.Merge
	}
	if r.Header.Get("Idempotency-Key") != "" {
		return api.BadField("Idempotency-Key", "is not supported on a stream; give each line its own key")
	}
	control, err := enableFullDuplex(w)
	if err != nil {
		return err
	}
	in := newStreamBody(r.Body, control, s.idle)
	defer context.AfterFunc(s.draining, func() { in.interrupt(errStopping) })()
	defer context.AfterFunc(r.Context(), func() { in.interrupt(context.Cause(r.Context())) })() // also if its key was removed
	return s.router.OnLeader(r.Context(), r.marked, func() error {
		s.newStream(w, r, in, ack, lines != "", put).run(r)
		return nil
	}, func(l proxy.Leader) error {
		return s.relayStream(w, r, l, in)
	})
}

// begin begins a write, as (*data.Data).Begin does.
type begin func(context.Context, proxy.Write) (wait func() (proxy.Written, error), err error)

func (s *writes) newStream(w http.ResponseWriter, r *request, in *streamBody, ack string, copies bool, put begin) *stream {
	st := &stream{s: s, w: w, control: http.NewResponseController(w), body: in, ack: ack, put: put}
	st.d.Principal, st.d.CheckTime, st.copies = principal(r.Request), s.data.CheckTime, copies
	st.newHasher = func() *command.Hasher { return s.newHasher(r) }
	st.d.MayDeleteCollections = copies && !r.key.Limited() && s.access.operates(r.Request)
	st.d.CheckUnnamedDeletion = s.unnamedDeletionCheck(r)
	st.d.Dated = copies && s.data.Uses(r.Context(), ident.CapDated)
	st.d.Nested, _ = r.params.nested() // ingest has checked it

	read := st.d.Line
	if copies {
		read = st.d.Change
	}
	st.decode = confineLines(r, &st.d.Out, read)
	if copies {
		st.decode = s.protectDeletedUsers(r, &st.d.Out, st.decode)
	}
	return st
}

// readDeadliner is a net.Conn or an http.ResponseController.
type readDeadliner interface {
	SetReadDeadline(time.Time) error
}

// streamBody reads the lines of a client until it is interrupted. Each Read has its own time limit.
type streamBody struct {
	src     io.Reader
	control readDeadliner
	idle    time.Duration

	mu struct {
		sync.Mutex
		cause    error     // why reading ended; nil: it did not
		deadline time.Time // of the last read
	}
}

func newStreamBody(src io.Reader, control readDeadliner, idle time.Duration) *streamBody {
	return &streamBody{src: src, control: control, idle: idle}
}

// Read implements io.Reader. After an interrupt, and after too long a silence, the error is the cause.
func (b *streamBody) Read(p []byte) (int, error) {
	if err := b.arm(); err != nil {
		return 0, err
	}
	n, err := b.src.Read(p)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = b.expired()
	}
	return n, err
}

// expired returns why a read has passed its deadline. net/http cancels the request after every failed read, so a cancellation
// can arrive before the read returns, and is not its cause.
func (b *streamBody) expired() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.cause == nil || errors.Is(b.mu.cause, context.Canceled) && !time.Now().Before(b.mu.deadline) {
		b.mu.cause = api.NewProblem(api.CodeIdle, "no data was received for "+b.idle.String())
	}
	return b.mu.cause
}

// arm gives the next read its time.
func (b *streamBody) arm() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.cause != nil {
		return b.mu.cause
	}
	b.mu.deadline = time.Now().Add(b.idle)
	return b.control.SetReadDeadline(b.mu.deadline)
}

// interrupt ends reading, a read under way included. The first cause counts.
func (b *streamBody) interrupt(cause error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.cause == nil {
		b.mu.cause = cause
		_ = b.control.SetReadDeadline(time.Unix(1, 0)) // an error means that the connection is gone
	}
}

func (b *streamBody) cause() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.cause
}

// stream is one request of POST /ingest on the leader.
//
// The handler's goroutine reads lines, decodes them, and begins parts in their order; another one
// settles them in the same order and writes the acknowledgements.
type stream struct {
	s       *writes
	w       http.ResponseWriter
	control *http.ResponseController
	body    *streamBody
	ack     string
	copies  bool  // the lines are those of a change feed
	put     begin // parts into the log

	// decode adds the record of one line to d.Out.
	decode func(line []byte) error

	// newHasher returns the hasher for one part. A stream can outlast a rotation, so each part asks anew.
	newHasher func() *command.Hasher

	activated ident.Capabilities // those that the lines of a change feed have needed so far

	in    *bufio.Reader
	d     record.Decoder
	line  uint64     // lines read
	parts chan *part // begun, to be settled
	free  chan *part // settled, for their memory
	room  *window

	// What the settling goroutine knows; the handler's reads it after the end of that one.
	end   api.StreamEnd
	index uint64 // of the newest entry acknowledged
	gone  bool   // the client has stopped reading
}

// part is a run of lines that travel as one write.
type part struct {
	out     command.Builder
	hasher  *command.Hasher   // of the keys in out
	lines   []uint64          // of each record
	refused []api.LineRefusal // lines that did not become records
	last    uint64            // the last line of the part
	begun   time.Time
	wait    func() (proxy.Written, error)
	err     error // it was not begun; nothing happened
}

// interruption is a failure to read a line that is not the line's fault. It ends the request rather than refusing
// the line, so that the client retries.
type interruption struct{ error }

func (i *interruption) Unwrap() error { return i.error }

// errEnded interrupts reading when the end of a stream is decided.
var errEnded = errors.New("the stream has ended")

// run serves the stream to its end. By then everything that was begun is settled.
func (st *stream) run(r *request) {
	st.in = bufio.NewReaderSize(st.body, maxLineBytes(st.copies))
	awaitBody(r, st.in)
	st.parts, st.free = make(chan *part, partsMax), make(chan *part, partsMax+2)
	st.room, st.end.Refused = newWindow(), new(uint64(0))
	if err := st.open(); err != nil {
		return
	}
	settled := make(chan struct{})
	go func() {
		defer close(settled)
		for p := range st.parts {
			begun := p.begun // settle passes p on
			st.settle(p)
			st.room.leave(time.Since(begun))
		}
	}()
	err := st.read(r.Context())
	close(st.parts)
	<-settled
	st.finish(err)
	r.note(st.end.Problem)
}

// finish writes the last line.
func (st *stream) finish(err error) {
	if st.gone {
		return
	}
	switch p, said := errors.AsType[*api.Problem](err); {
	case st.end.Problem != nil: // what was settled knows better
	case err == nil:
		st.end.Done = true
	case said:
		st.end.Problem = p
	case errors.Is(err, errStopping) || errors.Is(err, errCertificate):
		st.end.Problem = api.ProblemOf(err)
	default:
		return // the client is gone
	}
	_ = st.write(st.end)
}

// read makes parts of the lines until they end. A part goes when it is full, which is sooner on a disk that is short of
// space, or when the next line is not there yet: a lone line waits for nothing, and while parts are under way lines gather.
func (st *stream) read(ctx context.Context) error {
	p, most := st.newPart(), st.s.data.DeletionsAtOnce()
	for {
		err := st.readLine(p)
		if err != nil && p.last == 0 {
			return ended(err)
		}
		hasRoom := p.out.Len() < partBytes && p.out.Count() < most && len(p.refused) < api.MaxRecords
		if err == nil && hasRoom && st.ready() && !st.replacesMuch(p) {
			continue
		}
		st.room.enter()
		st.begin(ctx, p)
		st.parts <- p
		if err != nil {
			return ended(err)
		}
		if p.err != nil {
			return errEnded
		}
		p, most = st.newPart(), st.s.data.DeletionsAtOnce()
	}
}

// replacesMuch reports whether a part is full because of the stored items that it deletes or replaces. It only looks at two sizes.
func (st *stream) replacesMuch(p *part) bool {
	const first, second = 256, 1024
	count := p.out.Count()
	return (count == first || count == second) && st.s.data.Replaced(p.out.Bytes()) >= partReplacedBytes
}

// ended says that the end of the lines is no error.
func ended(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// ready reports whether a whole line can be read without waiting.
func (st *stream) ready() bool {
	b, _ := st.in.Peek(st.in.Buffered())
	return bytes.IndexByte(b, '\n') >= 0
}

func (st *stream) newPart() *part {
	select {
	case p := <-st.free:
		p.out.Reset()
		p.lines, p.refused, p.last, p.wait, p.err = p.lines[:0], nil, 0, nil, nil
		return p
	default:
		return &part{}
	}
}

// readLine reads one line into p. io.EOF: there is none. The last line needs no line break.
func (st *stream) readLine(p *part) error {
	line, err := st.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return st.skipLine(p, line)
	}
	if len(line) == 0 || err != nil && !errors.Is(err, io.EOF) {
		return err // an incomplete line of a client that is gone does not count
	}
	if p.out.Count() == 0 { // The part may have waited long for its first line.
		p.hasher = st.newHasher()
		useHasher(&st.d, p.hasher)
	}
	st.d.Out = p.out
	err = st.decode(bytes.TrimSuffix(line, []byte("\n")))
	if _, interrupted := errors.AsType[*interruption](err); interrupted {
		return api.ProblemOf(err)
	}

	st.line++
	p.last = st.line
	if err != nil {
		p.refuse(st.line, api.ProblemOf(err))
	} else if st.d.Out.Count() > p.out.Count() {
		p.lines = append(p.lines, st.line)
	}
	p.out = st.d.Out
	return nil
}

// maxLineBytes returns the limit on a line. ofFeed selects that for the output of a change feed, which includes settings.
func maxLineBytes(ofFeed bool) int {
	if ofFeed {
		return api.MaxChangeBytes
	}
	return api.MaxLineBytes
}

// skipLine refuses a line that is too long, of which start was read.
func (st *stream) skipLine(p *part, start []byte) (err error) {
	why := api.TooLarge("line", int64(maxLineBytes(st.copies)))
	if cause := record.NoLine(start); cause != nil {
		why.Detail += "; " + api.ProblemOf(cause).Detail
	}
	for err = bufio.ErrBufferFull; errors.Is(err, bufio.ErrBufferFull); {
		_, err = st.in.ReadSlice('\n')
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	st.line++
	p.last = st.line
	p.refuse(st.line, why)
	return nil
}

func (p *part) refuse(line uint64, why *api.Problem) {
	p.refused = append(p.refused, api.LineRefusal{Line: line, Code: why.Code, Detail: why.Detail})
}

// begin puts p into the log, and waits while there is no room for it.
func (st *stream) begin(ctx context.Context, p *part) {
	if p.begun = time.Now(); p.out.Count() == 0 {
		return
	}
	w := proxy.Write{Data: p.hasher.AddOtherKeys(p.out.Bytes()), Ack: st.ack}
	if st.copies {
		if needs := command.Inspect(w.Data).Needs & (ident.CapCopies | ident.CapManage) &^ st.activated; needs != 0 {
			if p.err = st.s.activate(ctx, needs); p.err != nil {
				return
			}
			st.activated |= needs
		}
	}
	for {
		if p.wait, p.err = st.put(ctx, w); p.err == nil {
			return
		}
		if _, full := errors.AsType[*command.OverloadedError](p.err); !full || st.body.cause() != nil {
			return
		}
		if !beat.Sleep(ctx, overloadPoll) {
			return
		}
	}
}

// settle waits for p and acknowledges it. After the first part that failed nothing is acknowledged any
// more; whether something of what follows was taken nevertheless, the last line says.
func (st *stream) settle(p *part) {
	var res proxy.Written
	err := p.err
	if err == nil && p.wait != nil {
		res, err = p.wait()
	}
	p.recordVitals(st.s.self, err)
	switch {
	case st.end.Problem != nil:
		taken := err == nil && p.wait != nil || err != nil && api.ProblemOf(err).Effect != api.EffectNone
		if taken && st.end.Problem.Effect == api.EffectNone {
			st.end.Problem = api.NewProblem(api.CodeOutcomeUnknown, st.end.Problem.Detail+"; some of the later lines may have been applied")
		}
		return
	case err != nil:
		st.end.Problem = st.withLeader(api.ProblemOf(err))
		st.body.interrupt(errEnded)
		return
	}
	st.s.data.Shards.Acknowledged(res.Ack, res.ID.Index)
	ack := api.Ack{Acked: p.last, Index: max(res.ID.Index, st.index), Refused: p.refused}
	for _, f := range res.Refused {
		if api.Code(f.Code) == api.CodeKeyMismatch && !st.d.Nested {
			f.Detail += "; for an item with an attribute named key, use attrs=nested"
		}
		ack.Refused = append(ack.Refused, api.LineRefusal{Line: p.lines[f.Record], Code: api.Code(f.Code), Detail: f.Detail})
	}
	slices.SortFunc(ack.Refused, func(a, b api.LineRefusal) int { return cmp.Compare(a.Line, b.Line) })
	lines, refused := p.last-st.end.Acked, uint64(len(ack.Refused))
	st.s.metrics.lines.Add(float64(lines))
	st.s.metrics.refusedLines.Add(float64(refused))
	st.end.Acked = p.last
	*st.end.Refused += refused
	st.index = ack.Index
	if !st.gone && st.write(ack) != nil {
		st.gone = true
		st.body.interrupt(errEnded)
	}
	select {
	case st.free <- p:
	default:
	}
}

// withLeader adds the name of the leader to the problem that this member does not lead.
func (st *stream) withLeader(p *api.Problem) *api.Problem {
	if l, err := st.s.self.Leader(); err == nil && p.Code == api.CodeNotLeader {
		p.Leader = l.Name
	}
	return p
}

// write sends one line.
func (st *stream) write(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // a type of our own
	}
	if err := writePieces(st.w, append(b, '\n')); err != nil {
		return err
	}
	return st.control.Flush()
}

// open sends the header: the client may wait for it before it sends a line. The connection is of no
// use afterwards, as it may contain unread lines.
func (st *stream) open() error {
	h := st.w.Header()
	h.Set("Content-Type", api.NDJSONType)
	h.Set("Connection", "close")
	h.Set("X-Accel-Buffering", "no")
	st.w.WriteHeader(http.StatusOK)
	if err := st.control.SetWriteDeadline(time.Now().Add(streamWriteTimeout)); err != nil {
		return err
	}
	return st.control.Flush()
}
