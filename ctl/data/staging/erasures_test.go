package staging

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// The tombstones that a restored cluster began with are later than its last write, but they are in its backups.
func TestPlanErasures_CountsOnlyTheDeletionsAfterTheBackup(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 12, 25, 12, 0, 0, 0, time.UTC)
	deletedAt := func(user byte, at time.Time) entity.Erasure {
		return entity.Erasure{User: entity.User{user}, Deletion: entity.Deletion{Stamp: ident.MakeStamp(at.UnixMilli())}}
	}

	store := backup.Dir{Path: t.TempDir()}
	set := entity.Erasures{deletedAt(1, noon.Add(-time.Minute)), deletedAt(2, noon.Add(time.Minute))}
	if err := archive.PutErasures(t.Context(), store, archive.Segment{History: "aaaaaaaa", Last: 9, Until: noon.Add(time.Hour)}, set); err != nil {
		t.Fatal(err)
	}

	for name, lastWrite := range map[string]time.Time{"an earlier write": noon.Add(-time.Hour), "no write": {}} {
		r := archive.Resolved{LastWrite: lastWrite}
		r.Backup.Until = noon
		if got, err := PlanErasures(t.Context(), store, r); err != nil || got.Users != 1 {
			t.Errorf("with %s, the plan erases %d users, %v; want 1", name, got.Users, err)
		}
	}
}

func TestPlanErasures_CountsTheEarlierDeletionsOfAClone(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 12, 25, 12, 0, 0, 0, time.UTC)
	deleted := func(salt, user byte) entity.Erasure {
		stamp := ident.MakeStamp(noon.Add(-time.Hour).UnixMilli())
		return entity.Erasure{Salt: entity.Salt{salt}, User: entity.User{user}, Deletion: entity.Deletion{Stamp: stamp}}
	}

	const original, clone, unrelated = "aaaaaaaa", "bbbbbbbb", "cccccccc"
	store := backup.Dir{Path: t.TempDir()}
	for history, set := range map[string]entity.Erasures{
		original:  {deleted(1, 1)},
		clone:     {deleted(1, 1), deleted(1, 2)},
		unrelated: {deleted(2, 3)},
	} {
		if err := archive.PutErasures(t.Context(), store, archive.Segment{History: history, Last: 9, Until: noon}, set); err != nil {
			t.Fatal(err)
		}
	}

	r := archive.Resolved{LastWrite: noon}
	r.Backup.History = original
	got, err := PlanErasures(t.Context(), store, r)
	if err != nil || got.Users != 1 || !got.Counted {
		t.Errorf("got %+v, %v; want exactly the user that only the clone has deleted", got, err)
	}
}

// A restore to a log that cannot hide deletions from limited keys repeats them as public ones.
func TestPlanErasures_DoesNotCountADeletionThatAnotherHistoryHasMadePublic(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 12, 25, 12, 0, 0, 0, time.UTC)
	stamp := ident.MakeStamp(noon.Add(-time.Hour).UnixMilli())

	const original, restored = "aaaaaaaa", "bbbbbbbb"
	store := backup.Dir{Path: t.TempDir()}
	for history, isPrivate := range map[string]bool{original: true, restored: false} {
		set := entity.Erasures{{Salt: entity.Salt{1}, User: entity.User{1}, Deletion: entity.Deletion{Stamp: stamp, Private: isPrivate}}}
		if err := archive.PutErasures(t.Context(), store, archive.Segment{History: history, Last: 9, Until: noon}, set); err != nil {
			t.Fatal(err)
		}
	}

	r := archive.Resolved{LastWrite: noon}
	r.Backup.History = original
	got, err := PlanErasures(t.Context(), store, r)
	if err != nil || got.Users != 0 || got.hasEarlier {
		t.Errorf("got %+v, %v; want no users", got, err)
	}
}
