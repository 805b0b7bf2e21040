package integrity

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply/applytest"
)

// users is how many users newLogWithUsers stores.
const users = 20

// newLogWithUsers returns a log whose state has items, and users who have each hidden one of them.
func newLogWithUsers(t *testing.T) *applytest.Log {
	log := applytest.NewLog(t, shard.New(1, []ident.MemberID{1}, 1))
	for n := range users {
		item := fmt.Sprint("item", n)
		log.Write(
			command.Item{ID: item, Attrs: []byte(`{"title":"lamp"}`)},
			command.HardNeg{Item: item, User: fmt.Sprint("user", n), Hide: true},
		)
	}
	return log
}

// eraseUser deletes a user and erases it from the files, as a backup does before it takes its snapshot.
func eraseUser(t *testing.T, log *applytest.Log, n int) {
	log.Write(command.DeleteUser{User: fmt.Sprint("user", n)})
	done, err := log.State.EraseThrough(t.Context(), log.Last())
	if !done || err != nil {
		t.Errorf("the erasure of user %d has ended: %t, %v; want it not to wait for the scrub", n, done, err)
	}
}

func TestScrub_EndsInOnePassBesideFrequentBackups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := newLogWithUsers(t)
		began := log.Last()

		erased := 0
		var scrubber Scrubber
		err := scrubber.Scrub(t.Context(), log.State, 0, time.Now, func(int) {
			if erased < users {
				eraseUser(t, log, erased)
				erased++
			}
		})

		if status := scrubber.Status(); err != nil || status.Index != began || erased != users {
			t.Errorf("beside %d erasures the scrub has verified index %d: %v; want %d erasures and index %d", erased, status.Index, err, users, began)
		}
	})
}

func TestScrub_BeginsAgainOnlyIfItKeepsSpaceThatIsWanted(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name  string
		erase bool
	}{
		{"a full disk without an erasure", false},
		{"a full disk after an erasure", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				log := newLogWithUsers(t)
				want := log.Last()

				firstRead := true
				var scrubber Scrubber
				err := scrubber.Scrub(t.Context(), log.State, 0, time.Now, func(int) {
					if firstRead && tc.erase {
						eraseUser(t, log, 0)
						want = log.Last()
					}
					firstRead = false
					log.State.RequestRoom()
				})

				if status := scrubber.Status(); err != nil || status.Index != want {
					t.Errorf("the scrub has verified index %d: %v; want index %d", status.Index, err, want)
				}
			})
		})
	}
}
