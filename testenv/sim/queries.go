package sim

import (
	"errors"
	"fmt"
	"math"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
)

// queriedUsers is the number of users whose feeds are compared. Each user is a write, see writePrefix.
const queriedUsers = 5

// hashResults folds the results of some queries into h. Members with the same state must return the same results, in the
// same order and with the same scores.
func hashResults(h uint64, v *state.View) (uint64, error) {
	r := query.FeedRequest{Collection: command.DefaultCollection, Limit: 5, Now: 1, Explain: true}
	popular, err := querytest.Feed(v, r)
	if err != nil {
		return 0, err
	}
	all := []query.FeedRequest{}
	for _, item := range popular.Items {
		like := r
		like.Like = []string{item.ID}
		all = append(all, like)
	}
	for n := range uint64(queriedUsers) {
		own := r
		own.User, own.Personal = fmt.Sprintf("%s%d", writePrefix, v.Position().Applied.Index/2+n), true
		all = append(all, own)
	}
	if _, err = query.Collection(v, catalogueName); err == nil {
		for user := range catalogueUsers {
			all = append(all, personalFeed(user))
		}
		h, err = foldSearches(h, v, catalogueName)
	}
	if _, none := errors.AsType[*query.NoCollectionError](err); err != nil && !none {
		return 0, err
	}
	for _, r := range all {
		feed, err := querytest.Feed(v, r)
		if err != nil {
			return 0, fmt.Errorf("feed %+v: %w", r, err)
		}
		h = foldBytes(h, []byte(feed.Order))
		for _, item := range feed.Items {
			h = fold(foldBytes(h, []byte(item.ID)), math.Float64bits(item.Score))
		}
	}
	return foldSearches(h, v, command.DefaultCollection)
}
