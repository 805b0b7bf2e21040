package site

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"

	"github.com/tidaldb/tidal/ctl/client"
)

// eraseWithinDays is the default of replication.erase_within.
const eraseWithinDays = 7

// userID returns user n's id. The ids sort in numeric order and match the userIDs pattern.
func userID(n int) string { return fmt.Sprintf("user-%08d-id", n) }

var userIDs = regexp.MustCompile(`user-\d{8}-id`)

// firstUser is the number of the oldest user who is active today. All earlier users are deleted by the end of the day.
func (s *site) firstUser() int { return s.day * s.plan.DeletedUsers }

func (v *visitor) user() string { return userID(v.firstUser() + v.random.IntN(v.plan.Users)) }

func (s *site) leavingUsers() (ids []string) {
	for n := s.firstUser() - s.plan.DeletedUsers; n < s.firstUser(); n++ {
		ids = append(ids, userID(n))
	}
	return ids
}

// deleteUsers deletes today's departing users, one with tidalctl and the rest over HTTP. The first user hides
// an item beforehand, so that their id is stored in the state.
func (s *site) deleteUsers() {
	ids := s.leavingUsers()
	_, err := s.collection(products).Hide(s.t.Context(), ids[0], itemID(s.firstItem()))
	s.must(err)

	s.ctl("users", "delete", ids[0], "--all-collections", "--confirm="+ids[0])
	for _, id := range ids[1:] {
		s.mustSend(request{method: http.MethodDelete, path: "/users/" + id + "?collection=*", token: s.eventsKey.secret})
	}
}

func (s *site) checkUsersDeleted() { s.checkUsersDeletedIn(s.operator) }

func (s *site) checkUsersDeletedIn(c *client.Client) {
	for _, name := range []string{products, archive, reviews} {
		for _, id := range s.leavingUsers() {
			history, err := client.NewCollection[product](c, name).Linearizable().User(s.t.Context(), id, 1, "")
			s.must(err)
			if len(history.Interactions)+len(history.Hidden) > 0 {
				s.fatalf("the deleted %s has a history in %s: %+v", id, name, history)
			}
		}
	}
}

// checkUsersErased checks that users past their erasure deadline no longer appear in a member's files. It
// scans a different member each day.
func (s *site) checkUsersErased() {
	if !s.plan.Ages || s.day < eraseWithinDays {
		return
	}

	// Today's deletions are already one day old.
	firstAllowed := userID(s.firstUser() - (eraseWithinDays-1)*s.plan.DeletedUsers)
	m := s.members[s.day%len(s.members)]

	s.until("the erasure of deleted users", func(context.Context) error {
		return s.eachFile(m.name, func(path string) error {
			text, err := os.ReadFile(path)
			for _, id := range userIDs.FindAll(text, -1) {
				s.readableUsers = true
				if string(id) < firstAllowed {
					return fmt.Errorf("%s has %s, but all users before %s are due", path, id, firstAllowed)
				}
			}
			return err
		})
	})

	if !s.readableUsers {
		s.fatalf("the files have no ids of active users either, so this check proves nothing")
	}
}
