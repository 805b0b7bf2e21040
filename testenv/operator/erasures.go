package operator

import (
	"math/rand/v2"
	"slices"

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

	isPromised bool // the command succeeded, and no later command has warned that it is undone
	isSettled  bool // a checkpoint has followed, so a recovery cannot undo it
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
	c.then = func(r result) { e.isPromised = r.exit == exitcode.OK }
	return c
}

// wasDeleted reports whether an operator has tried to delete user.
func (x *crossing) wasDeleted(user string) bool {
	return slices.ContainsFunc(x.erasures, func(e *erasure) bool { return e.user == user })
}

// checkErasures reports each deleted user who has a history in c. It then stops checking that erasure, because the
// user would reappear in every copy and restore.
func (x *crossing) checkErasures(c *cluster, subject string, tags []string) {
	for _, e := range x.erasures {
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
