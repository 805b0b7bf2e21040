package operator

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// erasure is an attempt to delete a user, who is never written again.
type erasure struct {
	user        string
	collections []string
	by          *command
	doubtful    []string // the items of the user's writes that may have reached the log after the deletion
	missing     []string // the collections that did not exist at the time

	index uint64 // of the deletion in the log, if the command succeeded

	isRefused  bool // the command said that it changed nothing
	isPromised bool // the command succeeded, and no recovery has lost the deletion
	isSettled  bool // a checkpoint has followed, so the store has the deletion
	isKept     bool // a recovery has kept the deletion, so index belongs to an earlier history
}

func (x *crossing) deleteUser(r *rand.Rand) *command {
	e := &erasure{}
	e.user, e.doubtful = x.workload.retireUser()
	c := newCommand("users delete", e.user, "--confirm="+e.user)
	switch r.IntN(6) {
	case 0:
		e.collections = []string{oneOf(r, allCollections()...)}
		c.args = append(c.args, "--collection", e.collections[0])
	case 1:
		e.collections = []string{posts, replicated}
		c.args = append(c.args, "--collection", posts, "--collection", replicated)
		c.tags = []string{tagRepeatedFlag}
	case 2, 3:
		e.collections = limitedCollections()
		c.args = append(c.args, "--all-collections")
		c.tags = []string{tagLimitedKey}
		c.useLimited = true
	default:
		e.collections = allCollections()
		c.args = append(c.args, "--all-collections")
	}

	for _, collection := range e.collections {
		if x.exists(collection) == isFalse {
			e.missing = append(e.missing, collection)
		}
	}

	e.by = c
	x.erasures = append(x.erasures, e)
	c.begin = func(by expect.Source) func(expect.Outcome) {
		return x.rows.BeginDeletion(expect.Deletion{Matches: expect.OfUser(e.user, e.collections...), By: by, Erases: true})
	}
	c.then = func(r result) {
		e.isRefused = r.outcome() == expect.Refused
		e.isPromised = r.exit == exitcode.OK
		if e.isPromised {
			e.index = x.indexOf(r)
		}
	}
	return c
}

// indexOf returns the log index in the output of a successful deletion.
func (x *crossing) indexOf(r result) uint64 {
	var deleted struct {
		Index uint64 `json:"index"`
	}
	if err := json.NewDecoder(strings.NewReader(r.output)).Decode(&deleted); err != nil || deleted.Index == 0 {
		x.violate(TrueReports, "users delete", nil, "the output has no index: %s", r.output)
	}
	return deleted.Index
}

// giveUpLostErasures applies the one exception to "erased stays erased": a deletion that reached no surviving member
// and no store. reached is the last index that either had at the time of a recovery.
func (x *crossing) giveUpLostErasures(reached uint64) {
	for _, e := range x.erasures {
		if e.isSettled || e.isKept {
			continue
		}
		e.isKept = e.index <= reached
		e.isPromised = e.isPromised && e.isKept
	}
}

// storedErasures returns the erasures that s is known to have.
func (x *crossing) storedErasures(s *store) []*erasure {
	last := s.lastIndex(x)
	return slices.DeleteFunc(slices.Clone(x.erasures), func(e *erasure) bool {
		isInLog := !e.isKept && e.index <= last && !slices.Contains(x.recent, tagRecovered)
		return !e.isSettled && !isInLog
	})
}

// mayBeErased reports whether a deletion that was not refused covers row.
func (x *crossing) mayBeErased(row expect.Row) bool {
	return slices.ContainsFunc(x.erasures, func(e *erasure) bool {
		return !e.isRefused && expect.OfUser(e.user, e.collections...)(row)
	})
}

// wasDeleted reports whether an operator has tried to delete user.
func (x *crossing) wasDeleted(user string) bool {
	return slices.ContainsFunc(x.erasures, func(e *erasure) bool { return e.user == user })
}

// checkErasures reports each user in erasures who has a history in c. It then stops checking that erasure, because the
// user would reappear in every copy and restore.
func (x *crossing) checkErasures(erasures []*erasure, c *cluster, subject string, tags []string) {
	for _, e := range erasures {
		for _, collection := range e.collections {
			if !e.isPromised {
				break
			}

			remains := x.historyOf(c, e.user, collection)
			remains = slices.DeleteFunc(remains, func(item string) bool { return slices.Contains(e.doubtful, item) })
			if len(remains) == 0 {
				continue
			}

			circumstances := slices.Concat(tags, e.by.tags)
			if slices.Contains(e.missing, collection) {
				circumstances = append(circumstances, tagMissing)
			}
			x.violate(StaysErased, subject, circumstances, "the deleted %s has %d entries in %s", e.user, len(remains), collection)
			e.isPromised = false
		}
	}
}

// historyOf returns the items that user has interacted with or hidden.
func (x *crossing) historyOf(c *cluster, user, collection string) (items []string) {
	for _, m := range c.machines {
		var history api.UserHistory
		if !c.runs(m) || !c.get(m, "/users/"+user+"?consistency=linearizable&collection="+collection).decode(&history) {
			continue
		}

		for _, interaction := range history.Interactions {
			items = append(items, interaction.Item)
		}
		for _, hidden := range history.Hidden {
			items = append(items, hidden.Item)
		}
		break
	}
	return items
}
