package site

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/cluster"
)

// store is the backup directory configured in the tidalctl context.
const store = "backups"

func (s *site) followLog() {
	s.ctl("backup", "save")
	s.startService("backup-follow", "tidalctl", "backup", "follow")
}

// saveAndPrune follows docs/operate/backup.md.
func (s *site) saveAndPrune() {
	s.ctl("backup", "save")
	s.ctl("backup", "verify")
	s.ctl("backup", "prune", "--keep", "7", "--yes")
}

// checkRestore restores the latest backup and the log after it into a new cluster, and compares the result
// with the ledger.
func (s *site) checkRestore() {
	written, err := s.collection(reviews).AddSignals(s.t.Context(), []client.Signal{{Item: itemID(0), Type: "view"}})
	s.must(err)
	s.ledger.count(reviews, itemID(0), "view")

	target := fmt.Sprintf("%s@index=%d", s.path(store), written.Index)
	s.pass(10 * time.Second) // The backup follower may lag by this much.
	s.until("the store to have the last write", func(ctx context.Context) error {
		_, err := s.tryCtl(ctx, "backup", "restore", target, "--no-read")
		return err
	})

	restored := cluster.Start(s.t, filepath.Join(s.programs, "tidald"), cluster.Options{Nodes: 1, Args: []string{"--restore", target}})
	c := s.connect(apiKey{}, restored.Members[0].HTTP)
	s.compareSnapshot("the restored cluster", c)
	s.checkUsersDeletedIn(c)
	restored.Stop()
	s.must(os.RemoveAll(restored.Dir))
}

// importReviews appends events to a file that grows forever, and imports the whole file again.
func (s *site) importReviews() {
	if s.reviews == nil {
		s.reviews = []byte("item,user,event,timestamp\n")
	}
	for n := range smallItems {
		s.reviews = fmt.Appendf(s.reviews, "%s,%s,view,%d\n", itemID(n), userID(s.firstUser()+n), s.clock.now().Unix())
		s.ledger.count(reviews, itemID(n), "view")
	}

	s.writeFile("reviews.csv", string(s.reviews))
	s.ctl("import", "signals", "reviews.csv", "--collection", reviews, "--yes")
}

// restoreReviews "accidentally" deletes a collection, restores it, and catches up as described in
// docs/reference/catching-up.md. The backup contains only some of the imported events and of the events with
// idempotency keys. Each must end up counted exactly once.
func (s *site) restoreReviews() {
	var events []api.Signal
	sendEvent := func() {
		event := api.Signal{Collection: reviews, Item: itemID(len(events)), Signal: "view", Key: eventID()}
		events = append(events, event)
		s.mustSend(s.postEvents(event))
		s.ledger.count(reviews, event.Item, event.Signal)
	}

	sendEvent()
	backup := s.ctl("backup", "save", "-o", "template={{.id}}")
	sendEvent()
	s.importReviews()

	s.ctl("collections", "delete", reviews, "--confirm="+reviews)
	s.ctl("backup", "restore", s.path(store)+"@"+backup, "--collection", reviews, "--yes")

	s.importReviews()
	s.mustSend(s.postEvents(events...))
}
