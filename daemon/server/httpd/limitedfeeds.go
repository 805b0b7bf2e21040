package httpd

import (
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// byFeed is the guard of the routes for one change feed. It admits the default feed, which confineQuery
// filters, and named feeds that select only the key's collections.
func byFeed(s *Server, r *request) error {
	name := r.PathValue("name")
	if name == api.DefaultFeed {
		return nil
	}
	if _, err := s.changeFeeds.ownSettings(r.key, name); err == nil {
		return nil
	}

	// Clients do not retry a 403, so rule out that this member has merely missed the feed's creation.
	if err := s.opts.Data.CatchUp(r.Context()); err != nil {
		return err
	}
	_, err := s.changeFeeds.ownSettings(r.key, name)
	return err
}

// ownSettings returns the settings of a feed within the limited key's scope. The error is the same for any
// other feed as for one that does not exist, because feeds are often named after their collections.
func (s *changeFeeds) ownSettings(key auth.Principal, name string) (api.FeedSettings, error) {
	settings, err := s.source.Settings(name)
	_, missing := errors.AsType[*changefeed.NotFoundError](err)
	foreign := err == nil && !key.MayUseAll(settings.Collections)
	if missing || foreign {
		return api.FeedSettings{}, foreignFeed(key, name)
	}
	return settings, err
}

func foreignFeed(key auth.Principal, name string) error {
	return outOfScope(key, "use the change feed "+quoted(name)+", unless that exists and selects only those collections")
}

// checkConsumer returns an error if key is limited and is not among the named feed's consumers. A feed
// without that setting may be meant for another application, so a limited key cannot claim it.
func (s *changeFeeds) checkConsumer(key auth.Principal, name string) error {
	if !key.Limited() || name == api.DefaultFeed { // The default feed has no checkpoint.
		return nil
	}

	settings, err := s.ownSettings(key, name)
	if err != nil || slices.Contains(settings.Consumers, key.Name) {
		return err
	}
	return outOfScope(key, "move the checkpoint of the feed "+quoted(name)+" until an operator adds it to the feed's consumers")
}

// visibleFeed returns f as key sees it, or false if key may not see it.
func visibleFeed(key auth.Principal, f api.Feed) (api.Feed, bool) {
	if key.Limited() && f.Name == api.DefaultFeed { // Its state describes the streams of all applications.
		return api.Feed{Name: f.Name, State: api.FeedNormal, Oldest: f.Oldest, Newest: f.Newest}, true
	}
	return f, key.MayUseAll(f.Collections)
}

// confineQuery restricts q to the collections of r's key. It returns an error if r asks for any other.
func confineQuery(r *request, q *changefeed.Query) error {
	if !r.key.Limited() {
		return nil
	}

	q.Confined = true
	name := q.Feed
	list, given := r.params["collection"]
	switch {
	case !given:
		q.Collections = r.key.Collections
		q.Scope = func(ofFeed []string) ([]string, error) { return currentScope(r, name, ofFeed) }
	case r.key.MayUse(list): // A name can contain commas.
		q.Collections = []string{list}
	default:
		q.Collections = strings.Split(list, ",")
	}

	for _, collection := range q.Collections {
		if err := checkCollection(r.key, collection); err != nil {
			return err
		}
	}
	return nil
}

// currentScope returns the collections that r receives from the named feed, which selects ofFeed, or nil for all.
//
// A named feed is delivered either whole or not at all. Otherwise its checkpoint would pass changes that the feed
// includes, but that the key may not see.
func currentScope(r *request, name string, ofFeed []string) ([]string, error) {
	key, err := r.currentKey()
	switch {
	case err != nil:
		return nil, err
	case name == api.DefaultFeed || key.MayUseAll(ofFeed):
		return key.Collections, nil
	case r.marked: // Only the member that has forwarded r can tell whether the key has grown along with the feed.
		return nil, errScopeChanged
	}
	return nil, foreignFeed(key, name)
}
