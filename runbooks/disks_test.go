package runbooks

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/daemon/api"
)

// fakeDisks records what a drill does. The member stuck never becomes ready.
type fakeDisks struct {
	stuck string
	calls []string
}

func (d *fakeDisks) Compacted(_ context.Context, index uint64) error {
	d.calls = append(d.calls, fmt.Sprint("compacted ", index))
	return nil
}

func (d *fakeDisks) Replace(ctx context.Context, name string) error {
	d.calls = append(d.calls, name)
	if name != d.stuck {
		return nil
	}
	<-ctx.Done()
	return ctx.Err()
}

// The drill reads no status between two disks, stops at a member that does not become ready, and always counts the writes.
func TestReplaceDisks_WaitsForReadinessAlone(t *testing.T) {
	for _, tc := range []struct {
		stuck string
		want  Verdict
		calls []string
	}{
		{"", Pass, []string{"status", "status", "compacted 74", "b", "c", "a", "status", "status", "status"}},
		{"c", Fail, []string{"status", "status", "compacted 74", "b", "c", "status", "status", "status"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, disks := newFake(), &fakeDisks{stuck: tc.stuck}
			r := Run{
				Book: ReplaceDisks(), Args: Args{Disks: disks},
				Status: func(ctx context.Context) (api.Status, error) {
					disks.calls = append(disks.calls, "status")
					s, err := f.status(ctx)
					s.RelayLogLen = new(uint64(10))
					return s, err
				},
				Write: func(context.Context) (Writes, error) { return f, nil },
				See:   func(Step, string) {}, End: func(Result) {},
			}
			if got := r.Do(t.Context()); got.Verdict != tc.want || got.Writes == nil || !slices.Equal(disks.calls, tc.calls) {
				t.Errorf("with %q stuck: %s after %q, writes %v; want %s after %q", tc.stuck, got.Verdict, disks.calls, got.Writes, tc.want, tc.calls)
			}
		})
	}
}
