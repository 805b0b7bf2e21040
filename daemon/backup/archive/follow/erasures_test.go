package follow

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const deletingHistory = "00000000"

// deletingCluster has a log of real entries, some of which delete users.
type deletingCluster struct {
	Cluster
	now   time.Time
	log   [][]byte // entry N is at N-1
	users entity.Erasures
	err   error
	calls int
}

func (c *deletingCluster) Erasures(_ context.Context, since ident.Stamp) (api.Erasures, error) {
	c.calls++
	return api.Erasures{History: deletingHistory, Index: uint64(len(c.log)), Until: c.now, Users: c.users.Since(since).Encode()}, c.err
}

func (c *deletingCluster) write(r command.Record) {
	c.now = c.now.Add(6 * time.Hour)
	write := command.EncodeWrite(command.Write{Records: []command.Record{r}})
	c.log = append(c.log, command.EncodeWrites(ident.MakeStamp(c.now.UnixMilli()), [][]byte{write}))
}

// delete deletes a new user. If age is not 0, the deletion is copied from another cluster, where it was made that long ago.
func (c *deletingCluster) delete(age time.Duration) {
	user := c.now.String()
	request := command.DeleteUser{User: user}
	if age > 0 {
		request.At = c.now.Add(-age).UnixMilli()
	}
	c.write(request)

	stamp := ident.MakeStamp(c.now.UnixMilli())
	if age > 0 {
		stamp = ident.MakeStamp(request.At)
	}
	c.users = entity.MergeErasures(c.users, []entity.Erasure{{User: entity.Salt{}.User(user), Deletion: entity.Deletion{Stamp: stamp}}})
}

func (c *deletingCluster) segment(after uint64) (archive.Segment, []byte) {
	file := []byte(archive.EntriesHeader)
	for i, data := range c.log[after:] {
		file = binary.LittleEndian.AppendUint64(file, 1)
		file = binary.LittleEndian.AppendUint64(file, after+uint64(i)+1)
		file = binary.LittleEndian.AppendUint32(append(file, 0), uint32(len(data)))
		file = append(file, data...)
	}
	return archive.Segment{History: deletingHistory, After: after, Last: uint64(len(c.log)), Until: c.now}, file
}

func TestKeepErasures_StoresEveryDeletion(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		draw := rand.New(rand.NewPCG(seed, 0))
		cluster := &deletingCluster{now: time.UnixMilli(1_800_000_000_000)}
		store := backup.Dir{Path: t.TempDir()}
		f := &follower{Options: Options{Cluster: cluster, Store: store}}

		for round := range 40 {
			after := uint64(len(cluster.log))
			cluster.err = nil
			switch draw.IntN(8) {
			case 0:
				cluster.delete(0)
			case 1:
				cluster.delete(1000 * time.Hour)
			case 2: // The members have dropped this entry, so it is in no segment.
				cluster.delete(0)
				after++
			case 3:
				cluster.delete(0)
				cluster.err = errCall
			case 4:
				f.view.erasures = must(erasureCursor{}.reload(t.Context(), store, deletingHistory))
			}
			cluster.write(command.Signal{Item: "lamp", Type: "view", Milli: 1000})

			s, file := cluster.segment(after)
			if err := f.keepErasures(t.Context(), s, file); !errors.Is(err, cluster.err) {
				t.Fatalf("seed %d, round %d: got error %v, want %v", seed, round, err, cluster.err)
			}

			stored := must(archive.ReadErasures(t.Context(), store, archive.Scope{}, nil))
			if cluster.err == nil && !slices.Equal(stored.Users, cluster.users) {
				t.Fatalf("seed %d, round %d: the store has %d of %d deletions", seed, round, len(stored.Users), len(cluster.users))
			}
		}
	}
}

func TestKeepErasures_AsksOnlyAfterADeletion(t *testing.T) {
	t.Parallel()
	cluster := &deletingCluster{now: time.UnixMilli(1_800_000_000_000)}
	f := &follower{Options: Options{Cluster: cluster, Store: backup.Dir{Path: t.TempDir()}}}

	for i := range uint64(20) {
		if i == 10 {
			cluster.delete(0)
		} else {
			cluster.write(command.Signal{Item: "lamp", Type: "view", Milli: 1000})
		}

		s, file := cluster.segment(i)
		if err := f.keepErasures(t.Context(), s, file); err != nil {
			t.Fatal(err)
		}
	}

	if cluster.calls != 2 {
		t.Errorf("the follower asked for tombstones %d times, want once at the start and once after the deletion", cluster.calls)
	}
}
