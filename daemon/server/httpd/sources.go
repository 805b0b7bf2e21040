package httpd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

const (
	// sourcesPage is the default and the largest number of sources in one response.
	sourcesPage = 1000
	// maxSourceLines keeps positions within the integers that every JSON parser reads exactly.
	maxSourceLines = 1 << 53
	// overloadWait is how long a part waits for space in the proposal queue before the client gets 429.
	overloadWait = 2 * time.Second
)

// sources serves the routes for exactly-once imports.
type sources struct {
	*writes
	order partOrder
}

func (s *sources) list(w http.ResponseWriter, r *request) error {
	collection, collectionErr := r.params.id("collection", api.DefaultCollection)
	after, afterErr := r.params.id("after", "")
	limit, limitErr := r.params.uint("limit", sourcesPage, 1, sourcesPage)
	read, readErr := r.params.read()
	if err := cmp.Or(collectionErr, afterErr, limitErr, readErr); err != nil {
		return err
	}
	page, ref, err := s.data.Sources(r.Context(), collection, after, int(limit), read)
	return writeRead(w, page, ref, err)
}

func (s *sources) get(w http.ResponseWriter, r *request) error {
	name, collection, pathErr := r.inCollection("name")
	read, readErr := r.params.read()
	if err := cmp.Or(pathErr, readErr); err != nil {
		return err
	}
	source, ref, err := s.data.Source(r.Context(), collection, name, read)
	return writeRead(w, source, ref, err)
}

func (s *sources) forget(w http.ResponseWriter, r *request) error {
	name, collection, pathErr := r.inCollection("name")
	index, indexErr := r.params.uint("index", 0, 1, math.MaxUint64)
	if err := cmp.Or(pathErr, indexErr, api.CheckWritable("collection", collection), refuseKey(r)); err != nil {
		return err
	}
	return s.onLeader(w, r, func(w http.ResponseWriter, r *request) error {
		var write command.Builder
		write.Add(command.SourceForget{Collection: collection, Source: name, Index: index})
		wait, err := s.begin(r.Context(), write.Bytes())
		if err != nil {
			return err
		}
		res, err := settled(w, wait)
		if err != nil {
			return err
		}
		if len(res.Refused) > 0 {
			return refused(res.Refused[0])
		}
		return noContent(w, written{})
	})
}

func refuseKey(r *request) error {
	if r.Header.Get("Idempotency-Key") != "" {
		return api.BadField("Idempotency-Key", "is not supported for a source; its position already makes retries safe")
	}
	return nil
}

// post accepts a source's next lines. As with a stream, they are decoded on the leader, because it validates
// their timestamps.
func (s *sources) post(w http.ResponseWriter, r *request) error {
	return s.writeOnLeader(w, r, s.postOnLeader)
}

func (s *sources) postOnLeader(w http.ResponseWriter, r *request) error {
	p, err := partOf(r)
	if err != nil {
		return err
	}
	turn := s.order.join(p.Collection, p.Source)
	defer turn.leave()
	write, err := s.decodeBody(r, &p)
	if err != nil {
		return err
	}
	// Read the position after join, so that any part whose request has already left is reflected in it.
	stored, _, err := s.data.Source(r.Context(), p.Collection, p.Source, data.Read{})
	if err != nil || stored.Lines < p.From.Lines { // On error, let the state machine decide.
		turn.await(r.Context(), p.From.Lines)
	}
	wait, err := s.begin(r.Context(), write)
	turn.pass(p.To.Lines)
	if err != nil {
		return err
	}
	res, err := settled(w, wait)
	if err != nil {
		return err
	}
	ack := api.Ack{Acked: p.To.Lines, Index: res.ID.Index, Refused: data.LineRefusals(p.Refusals(res.Refused))}
	s.metrics.lines.Add(float64(p.To.Lines - p.From.Lines))
	s.metrics.refusedLines.Add(float64(len(ack.Refused)))
	return writeJSON(w, http.StatusOK, ack)
}

// partOf returns the part that the parameters of a request describe, without lines.
func partOf(r *request) (command.Part, error) {
	name, collection, pathErr := r.inCollection("name")
	from, fromErr := r.params.uint("from", 0, 0, maxSourceLines)
	err := cmp.Or(pathErr, fromErr, api.CheckWritable("collection", collection), refuseKey(r))
	for _, param := range []string{"from_mark", "mark"} {
		if mark := r.params[param]; len(mark) > api.MaxMarkBytes {
			err = cmp.Or[error](err, api.BadField(param, "has %d bytes, limit %d", len(mark), api.MaxMarkBytes))
		} else if !utf8.ValidString(mark) {
			err = cmp.Or[error](err, api.BadField(param, "%q is not valid UTF-8", api.Shortened(mark)))
		}
	}
	return command.Part{
		Collection: collection, Source: name,
		From: entity.SourcePosition{Lines: from, Mark: r.params["from_mark"]},
		To:   entity.SourcePosition{Lines: from, Mark: r.params["mark"]},
	}, err
}

// decodeBody is decodePart with the effect of the parameter undated.
func (s *sources) decodeBody(r *request, p *command.Part) (write []byte, err error) {
	undated, err := r.params.flag("undated")
	if err != nil {
		return nil, err
	}
	if !undated {
		return s.decodePart(r, p, nil)
	}

	err = s.data.WithAnonymizer(r.Context(), func(anonymize func(*command.Signal)) (err error) {
		write, err = s.decodePart(r, p, func(signal *command.Signal, _ string) error {
			anonymize(signal)
			return nil
		})
		return err
	})
	return write, err
}

// decodePart adds the lines of the request's body to p, and returns the write. checkSignal may be nil.
func (s *sources) decodePart(r *request, p *command.Part, checkSignal func(*command.Signal, string) error) ([]byte, error) {
	form, formErr := r.params.choice("lines", "feed")
	nested, nestedErr := r.params.nested()
	if err := cmp.Or(formErr, nestedErr); err != nil {
		return nil, err
	}
	d := record.Decoder{Principal: principal(r.Request), CheckTime: s.data.CheckTime, CheckSignal: checkSignal, Nested: nested}
	useHasher(&d, r.hasher)
	read := d.Line
	if form != "" {
		read = d.Change
		d.Dated = s.data.Uses(r.Context(), ident.CapDated)
	} else {
		d.Collection = r.params["collection"]
		d.CheckUnnamedDeletion = s.unnamedDeletionCheck(r)
	}
	read = confineLines(r, &d.Out, read)
	if form != "" {
		read = s.protectDeletedUsers(r, &d.Out, read)
	}
	for line := range bytes.Lines(bytes.TrimPrefix(r.body, []byte("\ufeff"))) {
		p.To.Lines++
		if p.To.Lines-p.From.Lines > api.MaxRecords {
			return nil, api.BadField("", "the body has more than %d lines", api.MaxRecords)
		}
		before := d.Out.Count()
		var err error
		if limit := maxLineBytes(form != ""); len(line) > limit {
			err = api.TooLarge("line", int64(limit))
		} else if trimmed := bytes.Trim(line, " \t\r\n"); len(trimmed) > 0 {
			err = read(trimmed)
		}
		if _, interrupted := errors.AsType[*interruption](err); interrupted {
			return nil, api.ProblemOf(err)
		}
		if err != nil {
			why := api.ProblemOf(err)
			p.Omitted = append(p.Omitted, entity.LineRefusal{Line: p.To.Lines, Code: string(why.Code), Detail: why.Detail})
		} else if d.Out.Count() == before {
			p.Omitted = append(p.Omitted, entity.LineRefusal{Line: p.To.Lines})
		}
	}
	if p.To.Lines == p.From.Lines {
		return nil, api.BadField("", "the body has no lines")
	}
	return r.hasher.AddOtherKeys(p.Write(&d.Out)), nil
}

// begin proposes write on this member, which must be the leader, after activating the capabilities that it
// needs.
func (s *sources) begin(ctx context.Context, write []byte) (wait func() (proxy.Written, error), err error) {
	if err := s.activate(ctx, command.Inspect(write).Needs&(ident.CapManage|ident.CapCopies)); err != nil {
		return nil, err
	}
	for deadline := time.Now().Add(overloadWait); ; {
		wait, err = s.data.Begin(ctx, proxy.Write{Data: write, Ack: api.AckQuorum})
		if _, full := errors.AsType[*command.OverloadedError](err); !full || time.Now().After(deadline) {
			return wait, err
		}
		if !beat.Sleep(ctx, overloadPoll) {
			return nil, err
		}
	}
}

// settled waits for a proposed write and sets the response headers. If the write was denied, it returns that
// as an error.
func settled(w http.ResponseWriter, wait func() (proxy.Written, error)) (proxy.Written, error) {
	res, err := wait()
	if err != nil {
		return res, err
	}
	setReflected(w.Header(), res.ID.Term, res.ID.Index)
	if res.Denied != nil {
		return res, refused(*res.Denied)
	}
	setAcknowledged(w.Header(), res)
	return res, nil
}
