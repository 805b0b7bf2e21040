package restore_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

var (
	people      = []string{"ada", "ben", "cyd", "dee", "eve", "fay"}
	collections = []string{"plain", "parts"} // The second one is sharded.
)

// trace is a kind of data that a collection has about a user.
type trace struct{ collection, user, kind string }

// userSource is a source whose users act and are deleted, with its own record of what should remain of them.
type userSource struct {
	*source
	since map[trace]uint64 // the index from which a trace has existed without being deleted
}

func newUserSource(t *testing.T, seed uint64) *userSource {
	s := &userSource{source: newSource(t, seed), since: map[trace]uint64{}}
	s.commit(pb.EntryNormal, command.EncodeFeature(ident.Supported), time.Time{})
	s.write(s.collection("plain", ""))
	s.shard()
	return s
}

func (s *userSource) act(x trace) {
	item := fmt.Sprint("i", s.rand.IntN(30))
	if x.kind == "hidden" {
		s.write(command.HardNeg{Collection: x.collection, Item: item, User: x.user, Hide: true})
	} else {
		s.write(command.Signal{Collection: x.collection, Item: item, User: x.user, Type: "view", Milli: 1000})
	}

	if _, exists := s.since[x]; !exists {
		s.since[x] = s.last()
	}
}

func (s *userSource) delete(collection, user string) {
	s.write(command.DeleteUser{Collection: collection, User: user})
	maps.DeleteFunc(s.since, func(x trace, _ uint64) bool { return x.collection == collection && x.user == user })
}

// live appends n entries in which users act or are deleted.
func (s *userSource) live(n int) {
	for range n {
		collection := collections[s.rand.IntN(len(collections))]
		user := people[s.rand.IntN(len(people))]
		switch s.rand.IntN(8) {
		case 0:
			s.delete(collection, user)
		case 1:
			s.write(command.DeleteUser{Collection: "*", User: user}) // This is refused, and must erase nobody.
		case 2, 3, 4:
			s.act(trace{collection, user, "hidden"})
		default:
			s.act(trace{collection, user, "history"})
		}
	}
}

// putErasures stores the source's tombstones, as a save does.
func (s *userSource) putErasures() {
	view := s.state.NewView()
	users, err := apply.Erasures(view, 0)
	s.must(errors.Join(err, view.Close()))
	s.must(archive.PutErasures(s.t.Context(), s.store, archive.Segment{History: sourceHistory, Last: s.last(), Until: s.now}, users))
}

// remaining returns the traces that existed at index, and have not been deleted since.
func (s *userSource) remaining(index uint64) map[trace]bool {
	want := map[trace]bool{}
	for x, since := range s.since {
		if since <= index {
			want[x] = true
		}
	}
	return want
}

func (s *userSource) openErased(target string) *restore.Backup {
	b := s.open(target)
	scratch := options(vfs.NewMem(), "/scratch")
	scratch.Logger = loggerTo(&s.logged)
	s.must(b.ReadErasures(s.t.Context(), scratch))
	b.Announce(scratch.Logger)

	if _, err := scratch.FS.Stat(scratch.Dir); err == nil {
		s.t.Error("the later data was left on the disk")
	}
	return b
}

// restored returns the traces in a single-member cluster that is restored from b, and its tombstones.
func (s *userSource) restored(b *restore.Backup) (found map[trace]bool, tombstones entity.Erasures) {
	fs := vfs.NewMem()
	_, err := b.Create(s.t.Context(), options(fs, "/state"), genesisOf(1), "/shards")
	s.must(err)

	view := s.state.NewView()
	salt, _, err := apply.Salt(view)
	s.must(errors.Join(err, view.Close()))

	s.must(state.Inspect(fs, "/state", func(v *state.View) (err error) {
		tombstones, err = apply.Erasures(v, 0)
		return err
	}))

	found = map[trace]bool{}
	for _, dir := range []string{"/state", "/shards/1", "/shards/2", "/shards/3"} {
		s.must(state.Inspect(fs, dir, func(v *state.View) error {
			return errors.Join(findTraces(v, salt, found), apply.Scrub(v, nil))
		}))
	}
	return found, tombstones
}

func findTraces(v *state.View, salt entity.Salt, found map[trace]bool) error {
	schemas, err := apply.LoadSchemas(v)
	for name, c := range schemas {
		lower, upper := entity.DataHardNeg.Bounds(c.ID)
		err = errors.Join(err, v.Scan(lower, upper, func(key, _ []byte) error {
			_, _, _, user := entity.ParseDataKey(key)
			if slices.Contains(people, user) { // Saving a backup makes other users act too.
				found[trace{name, user, "hidden"}] = true
			}
			return nil
		}))

		lower, upper = entity.DataInteractions.Bounds(c.ID)
		err = errors.Join(err, v.Scan(lower, upper, func(key, _ []byte) error {
			for _, user := range people {
				if hash := salt.User(user); bytes.HasSuffix(key, hash[:]) {
					found[trace{name, user, "history"}] = true
				}
			}
			return nil
		}))
	}
	return err
}

func (s *userSource) wantErased(target string) {
	s.t.Helper()
	b := s.openErased(target)
	got, tombstones := s.restored(b)
	if want := s.remaining(b.Upto); !maps.Equal(got, want) {
		s.t.Errorf("a restore to %s has\n%v, want\n%v", target, got, want)
	}

	view := s.state.NewView()
	want, err := apply.Erasures(view, 0)
	s.must(errors.Join(err, view.Close()))
	if !slices.Equal(tombstones, want) {
		s.t.Errorf("a restore to %s has %d deletions in its tombstones, want the source's %d", target, len(tombstones), len(want))
	}
}

func TestRestore_ErasesUsersWhoWereDeletedLater(t *testing.T) {
	t.Parallel()
	// Each case continues the source after the target, and leaves the deletions somewhere in the store.
	for name, later := range map[string]func(*userSource){
		"in an erasure file": func(s *userSource) {
			s.live(30)
			s.putErasures()
		},
		"only in the log": func(s *userSource) {
			s.live(30)
			s.follow(s.followed)
		},
		"only in a later backup": func(s *userSource) {
			s.live(30)
			s.save()
		},
		"in the log after an erasure file": func(s *userSource) {
			s.live(15)
			s.putErasures()
			s.live(15)
			s.follow(s.followed)
		},
		"in another history": func(s *userSource) {
			s.live(30)
			s.history = "fedcba9876543210"
			s.save()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(3) {
				s := newUserSource(t, seed)
				s.live(int(seed) * 15) // With the first seed, the backup has no salt yet.
				base := s.save()
				s.live(15)
				index := s.follow(base.Index).Last
				later(s)

				s.wantErased(base.ID)
				s.wantErased(archive.InHistory(index, sourceHistory).String())
			}
		})
	}
}

func TestRestore_ErasesASignalThatWasDatedAhead(t *testing.T) {
	t.Parallel()
	s := newUserSource(t, 1)
	ahead := s.now.Add(time.Minute).UnixMilli()
	s.write(command.Signal{Collection: "plain", Item: "lamp", User: "ada", Type: "view", Milli: 1000, At: ahead})
	base := s.save()
	s.delete("plain", "ada")
	s.putErasures()

	s.wantErased(base.ID)
}

func TestRestore_KeepsADeletionHiddenFromLimitedKeys(t *testing.T) {
	t.Parallel()
	s := newUserSource(t, 1)
	s.act(trace{"plain", "ada", "history"})
	base := s.save()
	s.write(command.DeleteUser{Collection: "plain", User: "ada", Everywhere: true}, command.DeleteUser{Collection: "parts", User: "ada", Everywhere: true})
	s.putErasures()

	_, tombstones := s.restored(s.openErased(base.ID))
	var visible []string
	for _, d := range tombstones {
		if !d.Private {
			visible = append(visible, d.Collection)
		}
	}
	if !slices.Equal(visible, []string{"plain"}) || len(tombstones) != 2 {
		t.Errorf("limited keys see deletions from %q, of %d; want only the collection that had the user", visible, len(tombstones))
	}
}

func TestRestore_KeepsWhatAReturningUserDid(t *testing.T) {
	t.Parallel()
	s := newUserSource(t, 1)
	s.act(trace{"plain", "ben", "history"})
	deletedAt := s.clock.Last()
	for _, c := range collections {
		s.act(trace{c, "ada", "history"})
		s.act(trace{c, "ada", "hidden"})
	}
	base := s.save()

	// Another history deleted her before she did any of that, and deleted somebody else with a different salt.
	view := s.state.NewView()
	salt, _, err := apply.Salt(view)
	s.must(errors.Join(err, view.Close()))
	foreign := entity.Salt{1}
	users := entity.MergeErasures([]entity.Erasure{
		{Salt: salt, User: salt.User("ada"), Deletion: entity.Deletion{Stamp: deletedAt}},
		{Salt: foreign, User: foreign.User("ada"), Deletion: entity.Deletion{Stamp: s.clock.Last() + 1<<30}},
	})
	s.must(archive.PutErasures(t.Context(), s.store, archive.Segment{History: "fedcba9876543210", Last: 9, Until: s.now}, users))

	got, tombstones := s.restored(s.openErased(base.ID))
	if want := s.remaining(base.Index); !maps.Equal(got, want) || len(tombstones) != 1 {
		t.Errorf("the restore has %v and %d deletions, want %v and 1", got, len(tombstones), want)
	}
}

func TestRestore_GoesAheadIfTheLaterDataIsCorrupt(t *testing.T) {
	t.Parallel()
	s := newUserSource(t, 2)
	s.act(trace{"plain", "ada", "history"})
	s.act(trace{"plain", "ben", "history"})
	base := s.save()
	s.delete("plain", "ada")
	middle := s.save()
	s.write(command.DeleteUser{Collection: "plain", User: "ben"})
	newest := s.save()

	for _, f := range newest.Part(backup.PartState) {
		isShared := slices.ContainsFunc(slices.Concat(base.Files, middle.Files), func(x api.SnapshotFile) bool { return x.Sum == f.Sum })
		if !isShared && f.Bytes > 0 {
			s.must(os.WriteFile(filepath.Join(s.store.Path, "objects", f.Sum[:2], f.Sum), make([]byte, f.Bytes), 0o600))
		}
	}

	got, _ := s.restored(s.openErased(base.ID))
	if want := s.remaining(base.Index); !maps.Equal(got, want) {
		t.Errorf("the restore has %v, want %v", got, want)
	}
	if logged := s.logged.String(); !strings.Contains(logged, "users come back") || !strings.Contains(logged, newest.Short()) {
		t.Errorf("the log does not name the corrupt backup:\n%s", logged)
	}
}

// corruptErasures overwrites all of the store's erasure files.
func (s *userSource) corruptErasures() {
	files, err := archive.ListErasures(s.t.Context(), s.store)
	s.must(err)
	for _, f := range files {
		s.must(os.WriteFile(filepath.Join(s.store.Path, f.Name()), make([]byte, f.Bytes), 0o600))
	}
}

func TestRestore_RefusesIfOnlyACorruptFileHasADeletion(t *testing.T) {
	t.Parallel()
	s := newUserSource(t, 2)
	s.act(trace{"plain", "ada", "history"})
	base := s.save()
	s.delete("plain", "ada")
	s.putErasures()
	s.corruptErasures()

	err := s.open(base.ID).ReadErasures(t.Context(), options(vfs.NewMem(), "/scratch"))
	if err == nil || !strings.Contains(err.Error(), "--override=unread_deletions") {
		t.Errorf("got %v, want a refusal that names the override", err)
	}

	// A later backup has the same deletion, so the file is no longer needed.
	s.save()
	s.wantErased(base.ID)
	if logged := s.logged.String(); strings.Contains(logged, "users come back") {
		t.Errorf("the restore warns although it found all deletions:\n%s", logged)
	}
}

func TestAddOldData_RepeatsOnlyThoseOfARelatedCluster(t *testing.T) {
	t.Parallel()
	s := newUserSource(t, 3)
	s.live(20)
	base := s.save()
	before, _ := s.restored(s.openErased(base.ID))
	own := s.openErased(base.ID)
	descendant := s.openErased(base.ID)
	unrelated := s.openErased(base.ID)

	s.live(40)
	_, tombstones := s.restored(s.openErased(s.save().ID))
	after := s.remaining(base.Index)
	if maps.Equal(before, after) {
		t.Fatal("no user was deleted after the backup")
	}

	for name, c := range map[string]struct {
		backup *restore.Backup
		old    restore.OldData
		want   map[trace]bool
	}{
		"the backup's cluster": {own, restore.OldData{Cluster: base.ClusterID}, after},
		"restored from it":     {descendant, restore.OldData{Cluster: "other", RestoredFrom: base.ClusterID}, after},
		"another salt":         {unrelated, restore.OldData{Cluster: "other", Salt: entity.Salt{0xff}}, before},
	} {
		scratch := options(vfs.NewMem(), "/scratch")
		scratch.Logger = loggerTo(&s.logged)
		c.old.Erasures = tombstones.Encode()
		c.backup.AddOldData(t.Context(), "m2", []restore.OldData{c.old}, scratch)
		if got, _ := s.restored(c.backup); !maps.Equal(got, c.want) {
			t.Errorf("%s: the restored cluster has %v, want %v", name, got, c.want)
		}
	}
}

func TestAddOldData_IgnoresThoseOfAStagingCopy(t *testing.T) {
	t.Parallel()
	s := newUserSource(t, 3)
	s.act(trace{"plain", "ada", "history"})
	base := s.save()
	before := s.remaining(base.Index)
	ofCopy := s.openErased(base.ID)
	ofSuccessor := s.openErased(base.ID)

	// A successor that has used the store may have been restored while the old cluster was still being followed.
	const other = "fedcba9876543210"
	s.must(archive.PutErasures(t.Context(), s.store, archive.Segment{History: other, Last: 9, Until: base.Until}, nil))
	ofOwner := s.openErased(base.ID)

	s.delete("plain", "ada")
	_, tombstones := s.restored(s.openErased(s.save().ID))
	after := s.remaining(base.Index)

	for name, c := range map[string]struct {
		backup     *restore.Backup
		restoredAt time.Time
		want       map[trace]bool
	}{
		"a copy that ran beside the cluster":  {ofCopy, base.Until.Add(-time.Hour), before},
		"a successor without backups":         {ofSuccessor, base.Until.Add(time.Hour), after},
		"a successor that has used the store": {ofOwner, base.Until.Add(-time.Hour), after},
	} {
		scratch := options(vfs.NewMem(), "/scratch")
		scratch.Logger = loggerTo(&s.logged)
		old := restore.OldData{Cluster: other, RestoredFrom: base.ClusterID, RestoredAt: c.restoredAt, Erasures: tombstones.Encode()}
		c.backup.AddOldData(t.Context(), "m2", []restore.OldData{old}, scratch)
		if got, _ := s.restored(c.backup); !maps.Equal(got, c.want) {
			t.Errorf("%s: the restored cluster has %v, want %v", name, got, c.want)
		}
	}
}
