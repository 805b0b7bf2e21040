package operator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
)

// backups is the cluster's backup stores. Either the follower writes to the only one, or agents write to all.
type backups struct {
	follower service
	stores   []*store
	past     []string // the tags of the recoveries and resets that the stores' logs contain

	identityFlags []string // the flags with which a command can read any of the stores
	loadedBytes   int      // ledger.loadedBytes at the last checkpoint
}

// store is a backup directory, with what the operator knows about its policy.
type store struct {
	path       string
	encryption Encryption
	recipients *crypt.Recipients // nil unless it is encrypted

	needsEnable bool     // the agents may have stopped following the log, until the operator enables the store again
	enableFlags []string // the flags that this needs
	mayHaveGap  bool     // since the last checkpoint, there was a time when no agent had to archive the log
	isPruned    bool     // a policy has had a schedule that prunes within a history
}

func (s *store) String() string { return filepath.Base(s.path) }

// begin starts backing up the current cluster. After a restore, the follower gets a new store, whereas the agents take
// over the stores of the former cluster.
func (b *backups) begin(x *crossing) {
	switch {
	case !x.history.hasAgents():
		b.beginFollowing(x)
	case b.stores == nil:
		b.createStores(x)
	default:
		for _, s := range b.stores {
			s.interrupt()
			s.enableFlags = []string{"--override=other_cluster"}
		}
	}

	x.planFlags = b.identityFlags
	b.loadedBytes = x.ledger.loadedBytes
	x.enableStores()
}

func (b *backups) beginFollowing(x *crossing) {
	b.stores = []*store{{path: filepath.Join(x.dir, "store"), encryption: Plain}}
	b.past = nil

	follow := newCommand("backup follow", b.stores[0].path)
	b.follower.name = "the backup follower"
	b.follower.run = func(ctx context.Context) {
		if r := x.invoke(ctx, follow, ""); ctx.Err() == nil {
			x.record.Logf("the backup follower exits: %s", r)
		}
	}
	b.follower.start(x)
}

func (b *backups) createStores(x *crossing) {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		x.t.Fatal(err)
	}
	recipient := identity.Recipient().String()
	recipients, err := crypt.ParseRecipients([]string{recipient})
	if err != nil {
		x.t.Fatal(err)
	}
	b.identityFlags = []string{"--identity", x.write("identity.txt", identity.String()+"\n")}

	for i, encryption := range x.history.Policies {
		s := &store{path: filepath.Join(x.dir, fmt.Sprintf("%s-store-%d", encryption, i+1)), encryption: encryption, needsEnable: true}
		if encryption == Encrypted { // No later command names the recipient, so the cluster has to remember it.
			s.enableFlags = []string{"--recipient", recipient}
			s.recipients = recipients
		}
		if err := os.Mkdir(s.path, 0o750); err != nil {
			x.t.Fatal(err)
		}
		b.stores = append(b.stores, s)
	}
}

// interrupt records that the agents need not serve the store before the next checkpoint.
func (s *store) interrupt() {
	s.needsEnable = true
	s.mayHaveGap = true
}

func (x *crossing) pickStore(r *rand.Rand) *store { return oneOf(r, x.backups.stores...) }

// list returns the store's backups and log segments, which needs no identity.
func (s *store) list(x *crossing) (backup.Catalog, []archive.Segment) {
	files := crypt.New(backup.Dir{Path: s.path}, crypt.Keys{Recipients: s.recipients})
	log, errLog := archive.List(x.t.Context(), files)
	catalog, errCatalog := backup.Scan(x.t.Context(), files)
	if err := errors.Join(errLog, errCatalog); err != nil {
		x.fail("%s cannot be listed: %v", s, err)
	}
	return catalog, log
}

// lastIndex returns the last index that the store can restore in its newest history, or 0 if it is empty.
func (s *store) lastIndex(x *crossing) uint64 {
	catalog, log := s.list(x)
	newest, ok := catalog.Owner()
	if !ok {
		return 0
	}
	end, _ := archive.Furthest(newest.History, catalog.Backups, log)
	return end.Range.LastIndex
}

// lastStored returns the highest lastIndex of all stores.
func (x *crossing) lastStored() (last uint64) {
	for _, s := range x.backups.stores {
		last = max(last, s.lastIndex(x))
	}
	return last
}

// checkStores checks every store against the checkpoint that has just been taken.
func (x *crossing) checkStores() {
	// The members of a test retain so little log that a bulk load can outrun any backup.
	hadBulkLoad := x.ledger.loadedBytes != x.backups.loadedBytes
	x.backups.loadedBytes = x.ledger.loadedBytes

	for _, s := range x.backups.stores {
		x.checkEncrypted(s)
		x.checkBackedUp(x.checkpoints[len(x.checkpoints)-1], s)
		if x.history.hasAgents() && !s.mayHaveGap && !hadBulkLoad {
			x.checkNoGap(s)
		}
		s.mayHaveGap = false
	}
}

// currentHistory returns the history of a healthy cluster's log. A recovery and a restore each begin a new one.
func (x *crossing) currentHistory() (history string) {
	x.until("the end of the log", func() bool {
		end, err := x.currentClient().LogReader().End(x.t.Context())
		history = end.History
		return err == nil
	})
	return history
}

// checkBackedUp checks that s reaches the checkpoint. If not, it restarts the backups.
func (x *crossing) checkBackedUp(to checkpoint, s *store) {
	history := x.currentHistory()
	var problem string
	isCovered := within(catchUpLimit, 5*time.Second, func() bool {
		// An earlier history may have the same index.
		catalog, log := s.list(x)
		if end, _ := archive.Furthest(history, catalog.Backups, log); end.Range.LastIndex < to.index {
			problem = fmt.Sprintf("%s ends at index %d, and the checkpoint is at %d", s, end.Range.LastIndex, to.index)
			return false
		}

		r := x.invoke(x.t.Context(), x.restoreCommand(to, s), "", "--no-read")
		problem = r.String()
		return r.exit == exitcode.OK
	})
	if isCovered {
		return
	}

	if x.history.hasAgents() {
		x.violate(NoMissedChange, agentsSubject, x.recent, "%s; %s", problem, x.describeAgents())
		s.interrupt()
		return
	}

	follower := &x.backups.follower
	tags := slices.Clone(x.recent)
	if follower.hasLostItsEndpoints(x) {
		tags = append(tags, tagEndpointsGone)
	}
	x.violate(NoMissedChange, follower.name, tags, "%s", problem)

	follower.stop()
	follower.start(x)
}

// checkNoGap checks that s can restore every index between the last two checkpoints. After a recovery or a prune, that
// span begins at the oldest backup of the current history.
func (x *crossing) checkNoGap(s *store) {
	if len(x.checkpoints) < 2 {
		return
	}
	from := x.checkpoints[len(x.checkpoints)-2].index
	history := x.currentHistory()
	catalog, log := s.list(x)

	var base backup.Backup
	for _, b := range catalog.Backups { // The newest comes first.
		if b.History != history {
			continue
		}
		base = b
		if b.Index <= from {
			break
		}
	}

	continued, _ := archive.Continue(base, log)
	furthest, _ := archive.Furthest(history, catalog.Backups, log)
	reached := continued.Range.LastIndex
	if reached < min(furthest.Range.LastIndex, x.checkpoints[len(x.checkpoints)-1].index) {
		x.violate(NoSilentLoss, agentsSubject, x.recent, "the log in %s has a gap after index %d", s, reached)
	}
}

// checkEncrypted checks the files of an encrypted store, without relying on the product's view of it.
func (x *crossing) checkEncrypted(s *store) {
	if s.encryption != Encrypted {
		return
	}

	root := os.DirFS(s.path)
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && !entry.IsDir() {
			content, err = fs.ReadFile(root, name)
		}
		if errors.Is(err, fs.ErrNotExist) { // An agent has just removed it.
			return nil
		}

		if isPlaintext(name, content) {
			x.violate(StaysEncrypted, agentsSubject, x.recent, "%s has the unencrypted file %s", s, name)
		}
		return err
	})
	if err != nil {
		x.fail("%s cannot be read: %v", s, err)
	}
}

// isPlaintext reports whether the named file of an encrypted store reveals data. Only metadata may be unencrypted.
func isPlaintext(name string, content []byte) bool {
	const ageHeader = "age-encryption.org/"
	if bytes.Contains(content, []byte(hiddenWord)) {
		return true
	}

	// The file "objects" keeps older releases from creating that directory. The others are descriptions, markers, locks and policies.
	metadata := []string{".new-", backup.EncryptedMarker, "backups/.new-", "encrypted/backups/", "encrypted/locks/", "encrypted/policies/"}
	isMetadata := name == "objects" || slices.ContainsFunc(metadata, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	return len(content) > 0 && !isMetadata && !bytes.HasPrefix(content, []byte(ageHeader))
}

func (x *crossing) toggleFollower(*rand.Rand) {
	if !x.history.hasAgents() { // A follower would hide the agents' failures.
		x.backups.follower.toggle(x)
	}
}

func (x *crossing) saveBackup(r *rand.Rand) *command {
	return newCommand("backup save", x.pickStore(r).path, "--timeout", "40s")
}

func (x *crossing) pruneBackups(r *rand.Rand) *command {
	return newCommand("backup prune", x.pickStore(r).path, "--keep", "1", "--yes")
}

// loseStore empties a store, as the replacement of its disk does. Only the cluster then has its recipients.
func (x *crossing) loseStore(r *rand.Rand) {
	s := x.pickStore(r)
	x.checkEncrypted(s)
	x.tell("%s loses its files", s)
	s.mayHaveGap = true

	if err := os.Rename(s.path, s.path+"-lost-"+x.workload.newID()); err != nil {
		x.t.Fatal(err)
	}
	if err := os.MkdirAll(s.path, 0o750); err != nil {
		x.t.Fatal(err)
	}

	// An empty directory is not recognizable as the shared one, so not every agent may refill it. Once one has done so, the
	// store must work as it did before.
	isRefilled := within(takeoverLimit, 5*time.Second, func() bool {
		x.checkEncrypted(s)
		return s.lastIndex(x) > 0
	})
	if !isRefilled {
		s.interrupt()
	}
}
