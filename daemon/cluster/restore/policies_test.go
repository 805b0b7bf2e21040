package restore_test

import (
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/policyitem"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// policy returns an enabled policy that cluster has set as its revision version.
func policy(cluster, store string, version uint64, keep int) api.BackupPolicy {
	setAt := sourceEpoch.Add(time.Duration(version) * time.Hour)
	return api.BackupPolicy{Store: store, Enabled: true, Keep: keep, Version: version, SetAt: setAt, ClusterID: cluster}
}

func disabled(p api.BackupPolicy) api.BackupPolicy {
	p.Enabled = false
	return p
}

func policies(revision uint64, stores ...api.BackupPolicy) api.BackupPolicies {
	return api.BackupPolicies{Revision: revision, Stores: stores}
}

// restoredPolicies returns the policies of a cluster that is restored from target, on hosts with the given old data.
func (s *source) restoredPolicies(target string, old []restore.OldData) (all api.BackupPolicies) {
	b := s.open(target)
	b.AddOldData(s.t.Context(), "m2", old, options(vfs.NewMem(), "/scratch"))

	fs := vfs.NewMem()
	_, err := b.Create(s.t.Context(), options(fs, "/state"), genesisOf(1), "/shards")
	s.must(err)
	s.must(state.Inspect(fs, "/state", func(v *state.View) (err error) {
		all, err = policyitem.Read(v)
		return errors.Join(err, apply.Scrub(v, nil))
	}))
	return all
}

func TestCreate_KeepsTheLatestBackupPolicies(t *testing.T) {
	t.Parallel()
	const prod, successor, staging = "prod", "successor", "staging"
	atTarget := policies(2, policy(prod, "/a", 2, 2))
	longer := policy(prod, "/a", 3, 365)
	second := policy(prod, "/b", 4, 14)
	later := policies(4, longer, second)

	encrypted := policy(prod, "/b", 5, 14)
	encrypted.Recipients = []string{"age1new"}
	latest := policies(6, disabled(policy(prod, "/a", 6, 365)), encrypted)

	ofStaging := policy(staging, "/staging", 8, 1)
	inStaging := policies(8, disabled(policy(prod, "/a", 7, 2)), ofStaging)

	for name, c := range map[string]struct {
		stored backup.Policies
		old    []restore.OldData
		want   api.BackupPolicies
	}{
		"nothing later": {want: atTarget},
		"on new hosts":  {stored: backup.Policies{ClusterID: prod, BackupPolicies: later}, want: later},
		"the store lags behind the target": {
			stored: backup.Policies{ClusterID: prod, BackupPolicies: policies(1, policy(prod, "/a", 1, 1))},
			want:   atTarget,
		},
		"one voter's old data is ahead of the store": {
			stored: backup.Policies{ClusterID: prod, BackupPolicies: later},
			old:    []restore.OldData{{Cluster: prod, Policies: latest}, {Cluster: prod, Policies: atTarget}},
			want:   latest,
		},
		"the old data is from before an earlier restore": {
			stored: backup.Policies{ClusterID: successor, BackupPolicies: latest},
			old:    []restore.OldData{{Cluster: prod, Policies: later}},
			want:   latest,
		},
		"a staging copy is refreshed": {
			stored: backup.Policies{ClusterID: prod, BackupPolicies: later},
			old:    []restore.OldData{{Cluster: staging, Policies: inStaging}},
			want:   policies(9, longer, second, ofStaging),
		},
		"the old data is unrelated": {
			old:  []restore.OldData{{Cluster: "other", Policies: policies(9, policy("other", "/other", 9, 1))}},
			want: atTarget,
		},
	} {
		s := newUserSource(t, 3)
		write, err := policyitem.Encode(atTarget)
		s.must(err)
		s.commit(pb.EntryNormal, command.EncodeWrites(s.clock.NextInDoubt(s.now, ident.Exact), [][]byte{write}), s.now)
		base := s.save()
		if c.stored.Revision > 0 {
			s.must(backup.SavePolicies(t.Context(), s.store, c.stored))
		}

		if got := s.restoredPolicies(base.ID, c.old); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: the restored cluster has\n%+v, want\n%+v", name, got, c.want)
		}
	}
}

func TestCreate_AddsBackupPoliciesToDataWithoutAnyWrite(t *testing.T) {
	t.Parallel()
	s := newSource(t, 3)
	base := s.save()

	want := policies(1, policy(base.ClusterID, "/a", 1, 2))
	if got := s.restoredPolicies(base.ID, []restore.OldData{{Cluster: base.ClusterID, Policies: want}}); !reflect.DeepEqual(got, want) {
		t.Errorf("the restored cluster has %+v, want %+v", got, want)
	}
}

// An agent's offer is refused if it has more stores than the limit, which would stop all backups.
func TestCreate_EnablesNoMoreStoresThanTheLimit(t *testing.T) {
	t.Parallel()
	s := newSource(t, 3)
	base := s.save()

	stored := backup.Policies{ClusterID: base.ClusterID, BackupPolicies: policies(api.MaxFollowedStores)}
	for i := range uint64(api.MaxFollowedStores) {
		stored.Stores = append(stored.Stores, policy(base.ClusterID, fmt.Sprintf("/%02d", i), i+1, 2))
	}
	s.must(backup.SavePolicies(t.Context(), s.store, stored))

	staging := restore.OldData{Cluster: "staging", RestoredFrom: base.ClusterID, Policies: policies(99, policy("staging", "/staging", 99, 1))}
	got := s.restoredPolicies(base.ID, []restore.OldData{staging})
	if enabled := got.With(api.BackupRecord{}, ""); len(enabled) != api.MaxFollowedStores || got.Stores[0].Enabled {
		t.Errorf("%d stores are enabled, want all but the oldest: %+v", len(enabled), got)
	}
}
