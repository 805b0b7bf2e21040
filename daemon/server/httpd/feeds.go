package httpd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// feedParams select what a client receives of a change feed.
var feedParams = []string{"after", "limit", "follow", "mode", "collection", "kind", "item", "prefix", "user", "part", "data", "include", "applied", "unhides"}

// changeFeeds serves /feeds.
type changeFeeds struct {
	*forwarder
	*followers
	source  *changefeed.Source
	data    *data.Data
	client  *proxy.Client
	request time.Duration // how long another member may take to respond

	activate func(context.Context, ident.Capabilities) error
	audit    *journal.Audit

	majority *majority
	locks    *feedLocks
}

func (s *changeFeeds) getFeeds(w http.ResponseWriter, r *request) error {
	all, err := s.source.List()
	if err != nil {
		return err
	}

	visible := all[:0]
	for _, f := range all {
		if shown, ok := visibleFeed(r.key, f); ok {
			visible = append(visible, shown)
		}
	}
	return writeJSON(w, http.StatusOK, api.Feeds{Feeds: visible})
}

func (s *changeFeeds) getFeedState(w http.ResponseWriter, r *request) error {
	name := r.PathValue("name")

	// Consumers give up on a 404, so rule out that this member has merely missed the feed's creation.
	_, err := s.source.Fence(name)
	if _, unknown := errors.AsType[*changefeed.NotFoundError](err); unknown && !s.caughtUp(r.Context()) {
		return cutOff(s.self.Name())
	}
	return s.feedState(w, r, http.StatusOK, name)
}

// caughtUp waits until this member has every write that was acknowledged before the call. It returns false if that
// takes so long that the client should try another member.
func (s *changeFeeds) caughtUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	return s.majority.catchUp(ctx) == nil
}

func (s *changeFeeds) putFeed(w http.ResponseWriter, r *request) error {
	name := r.PathValue("name")
	if err := api.CheckID("name", name); err != nil {
		return err
	}
	var req api.FeedRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	unlock, err := s.lock(r.Context(), name)
	if err != nil {
		return err
	}
	defer unlock()
	write, err := s.source.Put(name, req.FeedSettings, req.After)
	if err != nil {
		return err
	}
	if len(req.Consumers) > 0 {
		if err := s.activate(r.Context(), ident.CapConsumers); err != nil {
			return err
		}
	}
	res, err := s.writeFeed(w, r, write)
	if err != nil {
		return err
	}
	return s.feedState(w, r, replacedStatus(res), name)
}

// deleteFeed answers with the feed as it was.
func (s *changeFeeds) deleteFeed(w http.ResponseWriter, r *request) error {
	name := r.PathValue("name")
	unlock, err := s.lock(r.Context(), name)
	if err != nil {
		return err
	}
	defer unlock()
	f, err := s.source.Show(name)
	if err != nil {
		return err
	}
	write, err := s.source.Remove(name)
	if err != nil {
		return err
	}
	if _, err := s.writeFeed(w, r, write); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, f)
}

func (s *changeFeeds) postCheckpoint(w http.ResponseWriter, r *request) error {
	name := r.PathValue("name")
	var req struct {
		api.Checkpoint
		DryRun bool `json:"dry_run"`
	}
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if req.DryRun {
		if err := s.previewCheckpoint(r.Context(), r.key, name); err != nil {
			return err
		}
		return s.feedState(w, r, http.StatusOK, name)
	}

	res, err := s.checkpoint(r.Context(), r.key, name, req.Checkpoint)
	if err != nil {
		return err
	}
	if res.ID.Index != 0 {
		setReflected(w.Header(), res.ID.Term, res.ID.Index)
	}
	return s.feedState(w, r, http.StatusOK, name)
}

func (s *changeFeeds) feedState(w http.ResponseWriter, r *request, status int, name string) error {
	f, err := s.source.Show(name)
	if err != nil {
		return err
	}

	shown, ok := visibleFeed(r.key, f)
	if !ok {
		return foreignFeed(r.key, name)
	}
	return writeJSON(w, status, shown)
}

// writeFeed puts a write about a feed into the log.
func (s *changeFeeds) writeFeed(w http.ResponseWriter, r *request, write []byte) (proxy.Written, error) {
	res, err := s.write(r.Context(), write)
	if err == nil {
		setReflected(w.Header(), res.ID.Term, res.ID.Index)
	}
	return res, err
}

func (s *changeFeeds) write(ctx context.Context, write []byte) (proxy.Written, error) {
	res, err := s.data.Write(ctx, proxy.Write{Data: write})
	if err == nil && len(res.Refused) > 0 {
		err = refused(res.Refused[0])
	}
	return res, err
}

// feedEvents answers the changes of a feed: a page, or with follow everything that comes.
func (s *changeFeeds) feedEvents(w http.ResponseWriter, r *request) error {
	q, err := feedQuery(r)
	if err != nil {
		return err
	}
	if q.Follow {
		done, err := s.follower()
		if err != nil {
			return err
		}
		defer done()
	}
	ctx, cancel := s.until(r.Context())
	defer cancel(nil)
	reached := s.majority.reached(ctx)
	if usesCheckpoint := q.Feed != api.DefaultFeed && q.After == ""; usesCheckpoint {
		// A stale checkpoint would repeat changes, undo the consumer's progress, or look compacted.
		if !reached || !s.caughtUp(ctx) {
			return cutOff(s.self.Name())
		}
	}
	fence, err := s.source.Fence(q.Feed)
	if _, unknown := errors.AsType[*changefeed.NotFoundError](err); unknown { // The majority may have created it.
		if !reached || !s.caughtUp(ctx) {
			return cutOff(s.self.Name())
		}
		fence, err = s.source.Fence(q.Feed)
	}
	if err != nil {
		return err
	}
	reader, err := s.source.Open(ctx, q)
	if lost, ok := errors.AsType[*changefeed.CompactedError](err); ok && !r.marked {
		return s.feedOfOther(ctx, w, r, lost)
	}
	if err != nil {
		return err
	}
	defer reader.Close()
	snapshot := reader.InSnapshot()
	guarded := guardedReader{feeds: s, reader: reader, fence: fence, cutOff: !reached}
	if err := guarded.begin(ctx); err != nil {
		return err
	}
	if epoch := fence.Epoch(); epoch != 0 {
		w.Header().Set(api.HeaderFeedEpoch, strconv.FormatUint(epoch, 10))
	}
	if snapshot {
		s.audit.Downloaded(auth.KeyName(ctx), journal.DataDownloaded{What: journal.DownloadFeed, Name: q.Feed, Client: hostOf(r.RemoteAddr)})
	}
	return linesFor(w, r).follow(func() ([]line, bool) {
		changes, more := guarded.next(ctx)
		batch := make([]line, len(changes))
		for i, c := range changes {
			batch[i] = line{id: c.ID, text: c.Text}
			if !c.IsMessage() {
				s.metrics.feedChanges.Inc()
			}
		}
		return batch, more
	})
}

// feedOfOther answers with the feed of a member whose log still has the changes that this one's, by here, has not: a
// member that was installed from a snapshot has a short log. Only if all members have responded, the changes are lost.
func (s *changeFeeds) feedOfOther(ctx context.Context, w http.ResponseWriter, r *request, here *changefeed.CompactedError) error {
	oldest, self := here.Oldest, s.self.Position().Member
	var silent []string
	for _, m := range s.self.Members().Roster.Members {
		if m.Name == self || m.Role == api.RoleNonVoter { // a lost non-voter must not keep a consumer waiting
			continue
		}
		there, a, err := s.streamOf(ctx, r, m.GRPCAddr)
		if err != nil {
			silent = append(silent, m.Name)
			continue
		}
		defer there.Close()
		if a.Status == http.StatusOK {
			relayHeader(w.Header(), a.Header)
			return linesFor(w, r).relay(unchangedScope{from: there, r: r})
		}
		p, _ := a.Problem()
		floor, err := change.ParsePosition(p.Floor)
		if err == nil && floor.Compare(oldest) < 0 {
			oldest = floor
		}
		if err != nil {
			silent = append(silent, m.Name)
		}
	}
	if len(silent) > 0 {
		return api.NewProblem(api.CodeMemberUnreached, fmt.Sprintf("changes after %s are no longer stored on %s; %s may have them, but did not respond", here.After, self, strings.Join(silent, ", ")))
	}
	return &changefeed.CompactedError{After: here.After, Oldest: oldest}
}

// streamOf runs r on the member at addr; the response may have no end.
func (s *changeFeeds) streamOf(ctx context.Context, r *request, addr string) (*proxy.Stream, *proxy.Response, error) {
	there, err := s.client.Open(ctx, addr, s.forwarded(r))
	if err != nil {
		return nil, nil, err
	}
	a, err := there.Response(s.request)
	if err == nil {
		err = there.CloseWrite()
	}
	if err != nil {
		there.Close()
	}
	return there, a, err
}

func feedQuery(r *request) (q changefeed.Query, err error) {
	limit, err := r.params.uint("limit", api.DefaultEventsLimit, 1, api.MaxEventsLimit)
	if err != nil {
		return q, err
	}
	q.Feed, q.After, q.Limit = r.PathValue("name"), r.after(), int(limit)
	if q.Follow, err = r.params.flag("follow"); err != nil {
		return q, err
	}
	if q.Mode, err = r.params.choice("mode", api.ModeThroughput, api.ModeLowLatency); err != nil {
		return q, err
	}
	q.Applied, err = r.params.flag("applied")
	if err != nil {
		return q, err
	}
	q.Unhides, err = r.params.flag("unhides")
	if err != nil {
		return q, err
	}
	if kinds := r.params["kind"]; kinds != "" {
		q.Kinds = strings.Split(kinds, ",")
		for _, k := range q.Kinds {
			requested := q.Applied && k == api.KindApplied
			if !requested && !slices.Contains(change.Kinds(), k) {
				return q, api.BadField("kind", "%s is not a change kind; expected one of %s", quoted(k), strings.Join(change.Kinds(), ", "))
			}
		}
	}
	if c, given := r.params["collection"]; given {
		if strings.Trim(c, ",") == "" {
			return q, api.BadField("collection", "is empty; expected one or more collection names, separated by commas")
		}
		q.Collections = change.Collections(c)
	}
	if err := confineQuery(r, &q); err != nil {
		return q, err
	}
	include, err := r.params.choice("include", api.IncludeInteractions, api.IncludeAll)
	if err != nil {
		return q, err
	}
	q.Interactions, q.Exact = include != "", include == api.IncludeAll
	q.Item, q.Prefix, q.User = r.params["item"], r.params["prefix"], r.params["user"]
	if q.Part, err = change.ParsePart(r.params["part"]); err != nil {
		return q, api.BadField("part", "%v", err)
	}
	data, err := r.params.choice("data", "none")
	q.Bare = data != ""
	return q, err
}
