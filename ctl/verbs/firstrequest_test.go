package verbs_test

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// commandsThatMoveData returns command lines that write below dir.
func commandsThatMoveData(t *testing.T) []string {
	dir := t.TempDir()
	return []string{
		"export " + dir + "/export.ndjson",
		"backup save " + dir + "/store",
		"feeds forward search file://" + dir + "/changes",
		"feeds forward search -- true",
	}
}

// The member fails at first, and then refuses the key. Only a command that has repeated its first request reports the refusal.
func TestFirstRequest_IsRetried(t *testing.T) {
	t.Parallel()
	for _, command := range commandsThatMoveData(t) {
		var requests atomic.Int64
		member := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			p := api.NewProblem(api.CodeNotReady, "starting")
			if requests.Add(1) > 6 {
				p = api.NewProblem(api.CodeUnauthorized, "unknown key")
			}
			w.Header().Set(api.HeaderMember, "us-west")
			answerJSON(t, w, p.Status, p)
		})
		if _, _, errs, _ := runInFakeTime(t, member, strings.Fields(command)...); !strings.Contains(errs, "unknown key") {
			t.Errorf("%s ended after %d requests:\n%s", command, requests.Load(), errs)
		}
	}
}

func TestFirstRequest_EndsWithItsFailureAfterTheTimeout(t *testing.T) {
	t.Parallel()
	member := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderMember, "us-west")
		answerJSON(t, w, http.StatusServiceUnavailable, api.NewProblem(api.CodeNoLeader, "electing"))
	})
	for _, command := range commandsThatMoveData(t) {
		if strings.Contains(command, " -- ") {
			continue // Once a member has responded, it follows the feed, and a stream is opened again without a limit.
		}
		exit, _, errs, took := runInFakeTime(t, member, strings.Fields("--timeout 10s "+command)...)
		if exit != 8 || took < 8*time.Second || took > 12*time.Second {
			t.Errorf("%s: exit %d after %s, want 8 after 10s\n%s", command, exit, took, errs)
		}
	}
}

func TestFirstRequest_ARefusedConnectionIsRetried(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, command := range commandsThatMoveData(t) {
		exit, _, errs := run(t, []string{dead(t)}, strings.Fields("--timeout 2s "+command)...)
		if exit != exitcode.Unreachable || !strings.Contains(errs, "trying again") {
			t.Errorf("%s: exit %d, want 7 after a retry\n%s", command, exit, errs)
		}
	}
}

func TestFirstRequest_ABadCertificateEndsTheCommand(t *testing.T) {
	t.Parallel()
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	for _, command := range append(commandsThatMoveData(t), "backup follow "+t.TempDir()) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		exit, _, errs := runContext(ctx, t, []string{s.URL}, strings.Fields(command)...)
		cancel()
		if exit != exitcode.Unreachable || strings.Contains(errs, "trying again") {
			t.Errorf("%s: exit %d, want 7 without a retry\n%s", command, exit, errs)
		}
	}
}
