package httpd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// writes serves what changes data.
type writes struct {
	*forwarder
	data     *data.Data
	ack      string          // what a write waits for that does not say
	idle     time.Duration   // how long a stream of records may be silent
	draining context.Context // ends when the server begins to stop
	metrics  *metrics
	activate func(context.Context, ident.Capabilities) error
	access   Access
	feeds    *changefeed.Source
}

// written is a write that is in the log, wherever it was put there.
type written struct {
	proxy.Written
	member string // that responded; empty: this one
}

// write puts the records of d into the log, through the leader, and says so in the header of the
// answer. Where nothing of the write was taken, that is the error.
func (s *writes) write(w http.ResponseWriter, r *request, d *record.Decoder) (written, error) {
	ack, err := r.params.ack(s.ack)
	key, badKey := idempotencyKey(r.Request)
	if err := cmp.Or(err, badKey); err != nil {
		return written{}, err
	}
	var res written
	if r.condition.given() {
		res.Written, err = s.writeIf(r, &d.Out, key)
	} else {
		res, err = s.writeThrough(r, proxy.Write{Data: r.encodeWrite(&d.Out, key), Ack: ack})
	}
	h := w.Header()
	if res.member != "" {
		h[api.HeaderMember] = []string{res.member}
	}
	if err != nil {
		return written{}, err
	}
	return res, s.acknowledge(h, res.Written)
}

// writeIf puts the only record of b into the log if the condition of r holds. It runs on the leader, and waits for a majority. key is
// the idempotency key of r, or empty.
func (s *writes) writeIf(r *request, b *command.Builder, key string) (proxy.Written, error) {
	if b.Count() != 1 {
		return proxy.Written{}, api.BadField("", "a request with If-Match or If-None-Match must contain one item, not %d", b.Count())
	}
	records := b.Last()
	records.Next()
	collection, id := data.TargetOf(records)
	return s.data.Patch(r.Context(), data.PatchRequest{
		Collection: collection, ID: id, Record: records.Record(), Check: r.condition.check,
		Key: s.keyFor(r, key, string(b.Bytes())), Hasher: r.hasher,
	})
}

// keyFor returns the idempotency key of a request that reads before it writes, or nil if key is empty. Its records depend on the state, so
// content says what was asked for. The condition is part of that.
func (s *writes) keyFor(r *request, key, content string) *command.Key {
	if key == "" {
		return nil
	}
	if r.condition.given() {
		content += fmt.Sprint(r.condition)
	}
	return &command.Key{Hash: r.hashKey(key), Body: command.HashKey("patch", content)}
}

// acknowledge describes a write that is in the log in the header of the response. If nothing of it was taken, that is the error.
func (s *writes) acknowledge(h http.Header, res proxy.Written) error {
	setReflected(h, res.ID.Term, res.ID.Index)
	s.data.Shards.Acknowledged(res.Ack, res.ID.Index)
	if res.Denied != nil {
		return refused(*res.Denied)
	}
	setAcknowledged(h, res)
	return nil
}

// setAcknowledged says in the header of a response which members have a write.
func setAcknowledged(h http.Header, res proxy.Written) {
	h[api.HeaderAck] = []string{res.Ack}
	h[api.HeaderReplicatedTo] = []string{strconv.Itoa(res.Replicated)}
	if len(res.Pending) > 0 {
		h[api.HeaderPending] = []string{strings.Join(res.Pending, ",")}
	}
}

// writeThrough puts a write into the log: here, if this member leads, or through the leader.
func (s *writes) writeThrough(r *request, w proxy.Write) (written, error) {
	var out written
	err := s.router.OnLeader(r.Context(), r.marked, func() error {
		res, err := s.data.Write(r.Context(), w)
		out = written{Written: res}
		return err
	}, func(l proxy.Leader) error {
		res, err := s.router.WriteTo(r.Context(), l, w)
		out = written{Written: res}
		if _, responded := err.(*api.Problem); err == nil || responded { //nolint:errorlint // a wrapped one is not a response
			out.member = l.Name
		}
		return err
	})
	return out, err
}

// writeOne is write for a decoder with one record, whose outcome is the response.
func (s *writes) writeOne(w http.ResponseWriter, r *request, d *record.Decoder) (written, error) {
	res, err := s.write(w, r, d)
	if err == nil && len(res.Refused) > 0 {
		err = refused(res.Refused[0])
	}
	return res, err
}

// decoders have read bodies of at most smallBody bytes, for which making a decoder costs more than reading.
var decoders = sync.Pool{New: func() any { return new(record.Decoder) }}

const smallBody = 4 << 10

// records returns the handler of a route that takes one record or an array. respond writes the response to a single record.
func (s *writes) records(kind string, respond func(http.ResponseWriter, written) error) handler {
	return func(w http.ResponseWriter, r *request) error {
		nested, err := r.params.nested()
		if err != nil {
			return err
		}
		d := decoders.Get().(*record.Decoder)
		if len(r.body) <= smallBody {
			defer decoders.Put(d)
		}
		d.Out = command.Builder{} // The last write may still be queued.
		d.Principal, d.Collection, d.Nested = principal(r.Request), r.params["collection"], nested
		array, err := s.decode(r, d, kind)
		if err != nil {
			return err
		}
		if array {
			res, err := s.write(w, r, d)
			if err != nil {
				return err
			}
			return writeJSON(w, http.StatusOK, writtenBody(res.Written, d.Out.Count()))
		}
		res, err := s.writeOne(w, r, d)
		if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == api.CodeUnknownCollection && kind == api.KindItem && !nested {
			p.Detail += "; for an attribute named collection, use attrs=nested"
		}
		if err != nil {
			return err
		}
		return respond(w, res)
	}
}

// decode decodes the body of r with d, and notes the collection for the table of requests.
func (s *writes) decode(r *request, d *record.Decoder, kind string) (array bool, err error) {
	limitWrites(r, d)
	useHasher(d, r.hasher)
	d.Named = ""
	array, err = d.Records(r.body, kind)
	r.seen.Collection = d.Named
	if err == nil {
		r.seen.Collection = cmp.Or(d.Named, d.Collection, api.DefaultCollection)
		err = confineWrite(r, &d.Out)
	}
	return array, err
}

// noContent answers for a record of which there is nothing to say but what the header says.
func noContent(w http.ResponseWriter, _ written) error {
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// replaced answers for a record that makes or replaces something. Whether it made it is not known
// before it is applied.
func replaced(w http.ResponseWriter, res written) error {
	return writeJSON(w, replacedStatus(res.Written), writtenBody(res.Written, 1))
}

func replacedStatus(res proxy.Written) int {
	switch {
	case res.Ack == api.AckLeader:
		return http.StatusAccepted
	case res.Created:
		return http.StatusCreated
	}
	return http.StatusOK
}

func writtenBody(res proxy.Written, records int) api.Written {
	out := api.Written{
		Index: res.ID.Index, Term: res.ID.Term, Ack: res.Ack,
		ReplicatedTo: res.Replicated, Pending: append([]string{}, res.Pending...),
	}
	if res.Ack == api.AckLeader {
		return out
	}
	out.Accepted = new(records - len(res.Refused))
	out.Refused = make([]api.Refusal, 0, len(res.Refused))
	for _, r := range res.Refused {
		out.Refused = append(out.Refused, api.Refusal{Record: r.Record, Code: api.Code(r.Code), Detail: r.Detail})
	}
	return out
}

// refused makes the problem of what the state did not take.
func refused(r command.Refusal) error {
	p := api.NewProblem(api.Code(r.Code), r.Detail)
	if p.Code == api.CodeTooManyKeys { // the older half goes when the next period begins
		period := entity.KeyPeriod.Milliseconds()
		p.RetryAfterMS = period - time.Now().UnixMilli()%period
	}
	return p
}

func (s *writes) deleteItem(w http.ResponseWriter, r *request) error {
	id, collection, err := r.itemPath()
	if err = cmp.Or(err, api.CheckWritable("collection", collection)); err != nil {
		return err
	}
	keepsActivity, err := r.params.flag("keep_activity")
	if err != nil {
		return err
	}

	var d record.Decoder
	d.Out.Add(command.Delete{Collection: collection, ID: id, KeepsActivity: keepsActivity})
	res, err := s.writeOne(w, r, &d)
	if err != nil {
		return err
	}
	return noContent(w, res)
}

// deletionMargin is how long the deletion of a user waits before and after its write. Stamps decide whether a write with ack=local
// came before the deletion, and the log times of two members differ by the error of a ping. Half a round trip of that error passes
// anyway between two requests to these members, and the margin covers the rest.
const deletionMargin = 5 * time.Millisecond

// deleteUser deletes what one collection, or every collection, stores about a user. The latter is one write with a record for
// each collection, so it is atomic. A limited key's missing collections get a tombstone.
func (s *writes) deleteUser(w http.ResponseWriter, r *request) error {
	id, collection, err := r.itemPath()
	if err = cmp.Or(err, api.CheckWritable("collection", collection)); err != nil {
		return err
	}

	if r.params["collection"] == "" {
		const remedy = "name one, or pass collection=* for all of them"
		if err := s.checkUnnamedDeletion(r, data.Read{Linearizable: true}, remedy); err != nil {
			return err
		}
	}

	collections := []string{collection}
	var missing []string // a limited key's collections that do not exist, but could be restored
	everywhere := false
	if collection == api.AllCollections {
		all, err := s.data.Collections(r.Context(), data.Read{Linearizable: true})
		if err != nil {
			return err
		}
		if r.key.Limited() {
			collections = slices.DeleteFunc(all, func(name string) bool { return !r.key.MayUse(name) })
			missing = slices.DeleteFunc(slices.Clone(r.key.Collections), func(name string) bool { return slices.Contains(collections, name) })
		} else if !slices.Contains(all, collection) { // A collection may have this name.
			collections = all
			everywhere = true
		}
	}

	var d record.Decoder
	for _, c := range collections {
		d.Out.Add(command.DeleteUser{Collection: c, User: id, Everywhere: everywhere})
	}
	for _, c := range missing {
		d.Out.Add(command.BuryUser{Collection: c, User: id})
	}
	if d.Out.Count() == 0 {
		return noContent(w, written{})
	}

	beat.Sleep(r.Context(), deletionMargin)
	res, err := s.writeOne(w, r, &d)
	if err != nil {
		return err
	}
	beat.Sleep(r.Context(), deletionMargin)
	return noContent(w, res)
}

// inCollection returns the id that the path of a request has in place of wildcard, and the collection in which it is meant.
func (r *request) inCollection(wildcard string) (id, collection string, err error) {
	id = r.PathValue(wildcard)
	if err := api.CheckID(wildcard, id); err != nil {
		return "", "", err
	}
	collection, err = r.params.id("collection", api.DefaultCollection)
	return id, collection, err
}

// itemPath returns the item or user that the path of a request is about, and its collection.
func (r *request) itemPath() (id, collection string, err error) { return r.inCollection("id") }

func (s *writes) putCollection(w http.ResponseWriter, r *request) error {
	name, err := r.collectionName()
	if err != nil {
		return err
	}
	if r.Header.Get("Idempotency-Key") != "" {
		return api.BadField("Idempotency-Key", "is not supported when declaring a collection, which is already safe to retry")
	}
	declared, err := record.Declaration(r.body)
	if err != nil {
		return err
	}
	if !declared.Sharded && !declared.KeepsSettings() && !r.condition.given() {
		return s.declare(w, r, name, declared)
	}

	// The leader compares the version, reads the settings to keep, and makes the shards first if there are none.
	return s.whole(func(w http.ResponseWriter, r *request) error {
		if declared.Sharded {
			if err := s.data.Shards.Make(r.Context()); err != nil {
				return err
			}
		}
		return s.declare(w, r, name, declared)
	})(w, r)
}

// declare writes a declaration and responds. It must run on the leader if the declaration keeps settings.
func (s *writes) declare(w http.ResponseWriter, r *request, name string, declared record.Declared) (err error) {
	c := command.Collection{Name: name, Schema: declared.Schema, Sharded: declared.Sharded}
	var res written
	if declared.KeepsSettings() {
		res.Written, err = s.data.Declare(r.Context(), name, r.condition.check, func(current entity.Schema) command.Record {
			return command.Collection{Name: name, Schema: declared.Over(current), Sharded: declared.Sharded}
		})
		if err == nil {
			err = s.acknowledgeAll(w.Header(), res.Written)
		}
	} else {
		var d record.Decoder
		d.Out.Add(c)
		res, err = s.writeOne(w, r, &d)
	}
	if err != nil {
		return s.pointToPatch(r.Context(), err, c)
	}

	body := api.Declared{Name: c.Name, Written: writtenBody(res.Written, 1)}
	if res.Version != 0 {
		body.Version = new(res.Version)
	}
	return writeJSON(w, replacedStatus(res.Written), body)
}

// writeAll begins all writes, which another member sent, in their order, and returns the outcome of each.
func (s *writes) writeAll(ctx context.Context, writes []proxy.Write) []proxy.Result {
	waits := make([]func() (proxy.Written, error), len(writes))
	results := make([]proxy.Result, len(writes))
	for i, w := range writes {
		if err := command.CheckWrite(w.Data); err != nil {
			results[i].Err = api.BadField("", "%v", err)
		} else {
			waits[i], results[i].Err = s.data.Begin(ctx, w)
		}
	}
	for i, wait := range waits {
		if wait != nil {
			results[i].Written, results[i].Err = wait()
		}
		if err := results[i].Err; err != nil {
			results[i] = proxy.Result{Err: api.ProblemOf(err)}
		}
	}
	return results
}
