package verbs_test

import (
	"context"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/testenv"
)

func TestStoppedBySIGTERM_SaysWhatWasDone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		name, args  string
		inRequest   bool // the signal arrives while the webhook has the request
		exit        int
		says, never string
	}{
		{"delivered", "feeds forward f HOOK", false, 143, "state changed, but nothing is lost: the target has accepted at least 1 change;", "nothing changed"},
		{"in flight", "feeds forward f HOOK", true, 143, "state unknown: the target may have received changes", "nothing changed"},
		{"printed", "feeds follow f", false, 143, "the feed f was read up to 7f3a91c2-2", "could not be read"},
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		stop := func() { cancel(&ctl.InterruptedError{Signal: syscall.SIGTERM}) }
		ended := make(chan struct{})
		hook := webhookArgs(t, func(*http.Request) {
			if c.inRequest {
				stop()
				<-ended
			}
		})
		exit, _, errs := runContext(ctx, t, []string{oneChange(t, stop)}, strings.Fields(strings.Replace(c.args, "HOOK", hook, 1))...)
		close(ended)
		if said := strings.Join(strings.Fields(errs), " "); exit != c.exit || !strings.Contains(said, c.says) || strings.Contains(said, c.never) {
			t.Errorf("%s: exit %d, want %d and %q, but not %q\n%s", c.name, exit, c.exit, c.says, c.never, errs)
		}
	}
}

func TestStopped_NamesTheSignal(t *testing.T) {
	t.Parallel()
	for signal, name := range map[syscall.Signal]string{syscall.SIGTERM: "SIGTERM", syscall.SIGINT: "SIGINT", syscall.SIGQUIT: "SIGQUIT"} {
		if got := (&ctl.InterruptedError{Signal: signal}).Error(); got != "stopped by "+name {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestBackupFollow_StoppedEarlyDoesNotDenyWhatItCopied(t *testing.T) {
	t.Parallel()
	_, _, errs, _ := runInFakeTime(t, http.NotFoundHandler(), "backup", "follow", t.TempDir(), "--timeout", "1s")
	if !strings.Contains(errs, "the store keeps what was copied") {
		t.Errorf("stderr:\n%s", errs)
	}
}
