package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/testenv"
)

// lostShard is the shard that the tests of this file destroy.
const lostShard = 3

// shardLoss is a cluster with short logs that is about to lose a shard.
type shardLoss struct {
	*regions
	client *client.Client
	writes int // how many signals each item has
}

// shortLogs are the settings of a cluster whose members soon compact their logs.
const shortLogs = "replication: {log_keep: 64KiB, log_segment: 64KiB, quorum_timeout: 20s}\nforward: {request: 30s}\n"

func startShardLoss(t *testing.T) *shardLoss {
	return newShardLoss(startWith(t, "", shortLogs, "us-east", "us-west", "ap-south"))
}

func newShardLoss(r *regions) *shardLoss {
	c, err := client.New(client.Options{Endpoints: []string{"http://" + r.at[r.names[0]].http}, Transport: httpClient.Transport})
	if err != nil {
		r.t.Fatal(err)
	}
	return &shardLoss{regions: r, client: c}
}

func (l *shardLoss) createItems() {
	l.must(l.names[0], "PUT", "/collections/parts", `{"sharded":true}`, nil)
	l.untilCopies(0)
	items := `[{"id":"f0"}`
	for i := range viewed {
		items += fmt.Sprintf(`,{"id":"f%d","collection":"parts"}`, i)
	}
	l.must(l.names[0], "POST", "/items", items+"]", nil)
}

// write gives each item one signal, and adds records that are repeated and that are refused.
func (l *shardLoss) write() uint64 {
	l.writes++
	l.viewAll(l.writes)
	for _, id := range l.itemsOfLostShard() {
		body := fmt.Sprintf(`{"item":%q,"collection":"parts","signal":"unknown"}`, id)
		if _, err := l.do(l.names[0], "POST", "/signals", body, nil); err == nil {
			l.t.Fatal("an unknown signal was accepted")
		}
	}
	return l.viewAll(l.writes)
}

// writeFiller makes the log grow.
func (l *shardLoss) writeFiller() {
	l.must(l.names[0], "POST", "/items", fmt.Sprintf(`{"id":"filler","pad":[%s0]}`, strings.Repeat("0,", 10_000)), nil)
}

// compacted returns an error if any member still has index in its log.
func (l *shardLoss) compacted(index uint64) error {
	for name, d := range l.running {
		if replica, err := d.member.Replica(); err != nil || replica.FirstIndex() <= index {
			return fmt.Errorf("%s has index %d in its log", name, index)
		}
	}
	return nil
}

func (l *shardLoss) itemsOfLostShard() (ids []string) {
	for i := range viewed {
		if id := fmt.Sprint("f", i); shard.New(8, nil, 0).Of(shard.SlotOf("parts", id)) == lostShard {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		l.t.Fatal("no item is in the shard")
	}
	return ids
}

// saveAs saves a backup whose description change has altered.
func (l *shardLoss) saveAs(to backup.Store, change func(*api.Snapshot)) (b backup.Backup) {
	l.until("a backup", func() error {
		s, err := l.client.Snapshot(l.t.Context())
		if err == nil {
			described := s.Snapshot
			change(&described)
			b, err = backup.Save(l.t.Context(), to, described, s, time.Now(), nil)
		}
		return err
	})
	return b
}

// follow stores the log after an index as a follower does, and returns where it ends.
func (l *shardLoss) follow(to backup.Store, b backup.Backup, after uint64) uint64 {
	l.t.Helper()
	leader, _ := l.leader()
	replica, err := l.running[leader].member.Replica()
	if err != nil {
		l.t.Fatal(err)
	}
	view := replica.View()
	e := snapshot.Entries{After: after, Last: view.Position().Applied.Index}
	errView := view.Close()
	s, errSum := e.Snapshot(l.t.Context(), replica.Entries)
	var file bytes.Buffer
	_, errWrite := e.Write(l.t.Context(), replica.Entries, &file)
	segment := archive.Segment{History: b.History, After: e.After, Last: e.Last, Until: time.Now(), Sum: s.Files[0].Sum, Bytes: s.Bytes}
	if err := errors.Join(errView, errSum, errWrite, archive.Put(l.t.Context(), to, segment, &file)); err != nil {
		l.t.Fatal(err)
	}
	return e.Last
}

func (l *shardLoss) restoreOn(member string, from backup.Store, dry bool) error {
	return RestoreShard(l.t.Context(), ShardRestore{Shard: lostShard, From: from, DataDir: filepath.Join(l.dir, member), DryRun: dry, Say: func(string) {}})
}

// refused waits for a refusal with this reason: a member that has just started may have another one. No attempt may succeed.
func (l *shardLoss) refused(from backup.Store, reason string) {
	l.t.Helper()
	l.until("a refusal with "+reason, func() error {
		err := l.restoreOn(l.names[0], from, false)
		if err == nil {
			l.t.Fatalf("the shard was restored, want a refusal with %q", reason)
		}
		if strings.Contains(err.Error(), reason) {
			return nil
		}
		return err
	})
}

func (l *shardLoss) signalsOf(member, id string, index uint64) (item api.ItemAnswer, err error) {
	_, err = l.do(member, "GET", fmt.Sprintf("/items/%s?collection=parts&min_index=%d", id, index), "", &item)
	return item, err
}

// The writes of the shard are in the backup, only in the store's log, and only in the cluster's log. Each is there once afterwards.
func TestRestoreShard_BringsEveryAcknowledgedWriteBack(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, tc := range map[string]struct{ onHolder, backupHasShards bool }{
		"on a member that held it":                              {onHolder: true, backupHasShards: true},
		"on another member, from a backup older than the shard": {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := startShardLoss(t)
			store, withoutLog, foreign := backup.Dir{Path: t.TempDir()}, backup.Dir{Path: t.TempDir()}, backup.Dir{Path: t.TempDir()}
			if tc.backupHasShards {
				l.createItems()
				l.write()
			}
			b := l.saveAs(store, func(*api.Snapshot) {})
			l.saveAs(withoutLog, func(*api.Snapshot) {})
			l.saveAs(foreign, func(s *api.Snapshot) { s.ClusterID = "another" })
			if !tc.backupHasShards {
				l.createItems()
			}
			l.write()
			l.follow(store, b, b.Index)
			l.viewAll(1) // Only the state of the backup, or an earlier segment, has its key.
			archived := l.write()
			stored := l.follow(store, b, b.Index+1) // Segments may overlap.
			l.untilCopies(archived)
			l.refused(store, "has an intact copy on")
			for _, name := range l.names { // A member keeps the log after a snapshot that it offers.
				l.stops[name]()
			}
			l.start(l.names...)
			l.agree()
			l.untilCopies(archived)
			l.until("all logs to be compacted", func() error {
				l.writeFiller()
				stored = l.follow(store, b, stored)
				return l.compacted(archived)
			})
			index := l.write()
			l.untilCopies(index)
			holders := l.status(l.names[0]).Shards[lostShard-1].Copies
			target := l.names[slices.IndexFunc(l.names, func(name string) bool {
				return tc.onHolder == slices.ContainsFunc(holders, func(c api.ShardCopy) bool { return c.Member == name })
			})]
			for _, name := range l.names {
				l.stops[name]()
				if err := os.RemoveAll(filepath.Join(l.dir, name, "shards", fmt.Sprint(lostShard))); err != nil {
					t.Fatal(err)
				}
			}
			l.start(l.names...)
			index = l.write() // The shard takes writes while it has no copy.

			l.refused(withoutLog, "there is a gap")
			l.refused(foreign, "of cluster another")
			l.until("a dry run on "+target, func() error { return l.restoreOn(target, store, true) })
			l.savesTheRest(index)
			if err := l.restoreOn(target, store, false); err != nil {
				t.Fatal(err)
			}
			l.untilCopies(index)
			for _, member := range l.names {
				for _, id := range l.itemsOfLostShard() {
					var item api.ItemAnswer
					l.read(member, fmt.Sprintf("/items/%s?collection=parts&min_index=%d", id, index), &item)
					if item.Signals["view"].Count != uint64(l.writes) {
						t.Errorf("%s on %s has %+v; want %d signals", id, member, item.Signals, l.writes)
					}
				}
			}
			l.until("verify to pass", func() error {
				var v struct{ OK bool }
				if _, err := l.do(l.names[0], "POST", "/cluster/verify", "{}", &v); err != nil || !v.OK {
					return fmt.Errorf("%+v, %w", v, err)
				}
				return nil
			})
		})
	}
}

// savesTheRest checks that only a partial backup can be saved, and that a cluster begins with it and an empty shard.
func (l *shardLoss) savesTheRest(index uint64) {
	ctx, store := l.t.Context(), backup.Dir{Path: l.t.TempDir()}
	var b backup.Backup
	l.until("a backup that lacks only the lost shard", func() error {
		s, err := l.client.PartialSnapshot(ctx)
		if err == nil {
			b, err = backup.Save(ctx, store, s.Snapshot, s, time.Now(), nil)
		}
		if err == nil && (!slices.Equal(b.MissingShards, []int{lostShard}) || b.Index < index) {
			err = fmt.Errorf("it lacks %v at index %d", b.MissingShards, b.Index)
		}
		return err
	})
	if _, err := l.client.Snapshot(ctx); err == nil {
		l.t.Error("a whole backup was made without the shard")
	}
	restored := &shardLoss{regions: startRestored(l.t, store.Path+"@"+b.ID, "eu-west")}
	for _, id := range l.itemsOfLostShard() {
		restored.until("a write to the empty shard", func() error {
			_, err := restored.do("eu-west", "POST", "/items", fmt.Sprintf(`{"id":%q,"collection":"parts"}`, id), nil)
			return err
		})
	}
	index = restored.viewAll(l.writes + 1)
	for i := range viewed {
		id, want := fmt.Sprint("f", i), uint64(l.writes+1)
		if slices.Contains(l.itemsOfLostShard(), id) {
			want = 1
		}
		restored.until(id, func() error {
			item, err := restored.signalsOf("eu-west", id, index)
			if err == nil && item.Signals["view"].Count != want {
				l.t.Errorf("restored from the partial backup, %s has %+v; want %d signals", id, item.Signals, want)
			}
			return err
		})
	}
	restored.stops["eu-west"]()
}

// The only backup predates two recoveries, and the store's log has a write that the first one lost. That
// recovery also repeats a user deletion that the survivors had missed.
func TestRestoreShard_ContinuesAnEarlierHistoryFromItsFork(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const copies = "shards: {copies: 2, deadline: 5s}\n"
	l := newShardLoss(startWith(t, "", copies+shortLogs, "a", "b", "c", "d", "e"))
	l.createItems()

	// No log may have all of the shard's writes, or the members would rebuild it without a backup.
	first := l.write()
	l.until("all logs to be compacted", func() error {
		l.writeFiller()
		return l.compacted(first)
	})
	l.stop(l.names...)
	l.settings = copies
	l.start(l.names...)
	l.agree()

	var seen []string
	for i := range 24 {
		seen = append(seen, fmt.Sprint("seen", i))
	}
	l.act("a", "ada", seen...)
	l.act("a", "bob", seen...)
	l.untilCopies(l.write())

	store := backup.Dir{Path: t.TempDir()}
	b := l.saveAs(store, func(*api.Snapshot) {})
	l.untilCopies(l.write())

	l.stop("a", "b")
	majority := &shardLoss{regions: new(*l.regions)}
	majority.names = []string{"c", "d", "e"}
	majority.viewAll(1000)
	l.retry("c", "DELETE", "/users/ada?collection=*", "")
	var deleted api.Erasures
	l.read("c", "/cluster/erasures", &deleted)
	majority.follow(store, b, b.Index)
	l.stop(majority.names...)

	if err := os.RemoveAll(filepath.Join(l.dir, "a", "shards", fmt.Sprint(lostShard))); err != nil {
		t.Fatal(err)
	}
	l.start("a", "b")
	l.recoverErasing(deleted.Users)
	l.retry("a", "POST", "/items", `{"id":"between"}`)
	l.stop("b")
	l.recoverRunning()

	restored := 0
	for number := 1; number <= 8; number++ {
		l.until(fmt.Sprint("a copy of shard ", number), func() error {
			err := RestoreShard(t.Context(), ShardRestore{Shard: number, From: store, DataDir: filepath.Join(l.dir, "a"), Say: func(string) {}})
			if _, unfit := errors.AsType[*restore.UnfitError](err); unfit {
				t.Fatal(err)
			}
			if err == nil {
				restored++
			} else if strings.Contains(err.Error(), "has an intact copy on a") {
				return nil
			}
			return err
		})
	}
	if restored == 0 {
		t.Fatal("no shard was lost")
	}
	l.wantRows("ada", 0)
	l.wantRows("bob", len(seen)+1)

	index := l.write()
	for i := range viewed {
		id := fmt.Sprint("f", i)
		l.until(id, func() error {
			item, err := l.signalsOf("a", id, index)
			if err == nil && item.Signals["view"].Count != uint64(l.writes) {
				t.Errorf("%s has %+v; want %d signals", id, item.Signals, l.writes)
			}
			return err
		})
	}
}
