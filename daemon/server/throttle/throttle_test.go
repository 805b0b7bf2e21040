package throttle

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/faults"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// forAMinute returns a Throttle whose limits end after a minute.
func forAMinute(t *testing.T, limits api.Throttle) *Throttle {
	throttle, err := Open(filepath.Join(t.TempDir(), "throttle"))
	check(t, err)
	limits.Until = time.Now().Add(time.Minute)
	check(t, faults.WriteThrottle(throttle.path, limits))
	return throttle
}

func checkTook(t *testing.T, began time.Time, want time.Duration) {
	t.Helper()
	if took := time.Since(began); (took - want).Abs() > api.ThrottleRefresh {
		t.Errorf("it took %s, want %s", took, want)
	}
}

func TestFS_DelaysSyncsUntilTheFaultEnds(t *testing.T) {
	hang := api.Throttle{SyncsHang: true}
	for name, tc := range map[string]struct {
		limits       api.Throttle
		afterASecond func(*Throttle)
		want         time.Duration // for two syncs
	}{
		"well":     {},
		"slow":     {limits: api.Throttle{SyncMS: 800}, want: 1600 * time.Millisecond},
		"expired":  {limits: hang, want: time.Minute},
		"released": {hang, (*Throttle).Release, time.Second},
		"healed":   {hang, func(x *Throttle) { _ = faults.WriteThrottle(x.path, api.Throttle{}) }, time.Second},
		"removed":  {hang, func(x *Throttle) { _ = os.Remove(x.path) }, time.Second},
		"damaged":  {hang, func(x *Throttle) { _ = os.Truncate(x.path, 20) }, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				throttle := forAMinute(t, tc.limits)
				fs := throttle.FS(vfs.NewMem())
				created, err := fs.Create("a", vfs.WriteCategoryUnspecified)
				check(t, err)
				opened, err := fs.OpenReadWrite("b", vfs.WriteCategoryUnspecified)
				check(t, err)
				if tc.afterASecond != nil {
					time.AfterFunc(time.Second, func() { tc.afterASecond(throttle) })
				}

				began := time.Now()
				check(t, created.Sync())
				check(t, opened.SyncData())
				checkTook(t, began, tc.want)
			})
		})
	}
}

func TestDial_BuffersWritesAndKeepsTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		throttle := forAMinute(t, api.Throttle{BytesPerSecond: map[string]int{"thin": 1}})
		pipe, far := net.Pipe()
		dial := throttle.Dial(func(context.Context, string, string) (net.Conn, error) { return pipe, nil })
		near, err := dial(t.Context(), "tcp", "thin")
		check(t, err)
		defer func() { check(t, near.Close()) }()

		began := time.Now()
		_, err = io.WriteString(near, "sick, ")
		check(t, err)
		throttle.Release()
		_, err = io.WriteString(near, "well")
		check(t, err)

		const want = "sick, well"
		if got, err := io.ReadAll(io.LimitReader(far, int64(len(want)))); string(got) != want {
			t.Errorf("received %q, %v; want %q", got, err, want)
		}
		checkTook(t, began, 0)
	})
}

func TestDial_LimitsBothDirectionsToOneAddress(t *testing.T) {
	message := bytes.Repeat([]byte("0123456789"), 500)
	for addr, want := range map[string]time.Duration{"thin": 5 * time.Second, "other": 0} {
		synctest.Test(t, func(t *testing.T) {
			throttle := forAMinute(t, api.Throttle{BytesPerSecond: map[string]int{"thin": 1000}})
			pipe, far := net.Pipe()
			dial := throttle.Dial(func(context.Context, string, string) (net.Conn, error) { return pipe, nil })
			near, err := dial(t.Context(), "tcp", addr)
			check(t, err)
			defer func() { check(t, near.Close()) }()

			for sender, receiver := range map[net.Conn]net.Conn{near: far, far: near} {
				began := time.Now()
				go func() { _, _ = sender.Write(message) }()
				got := make([]byte, len(message))
				_, err := io.ReadFull(receiver, got)
				check(t, err)
				checkTook(t, began, want)
				if !bytes.Equal(got, message) {
					t.Error("the message has changed")
				}
			}
		})
	}
}
