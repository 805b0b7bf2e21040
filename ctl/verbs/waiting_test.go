package verbs_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
)

// stuckMember is a member that serves reads with a document that has only a name, and never responds to anything else.
type stuckMember struct{}

func (stuckMember) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodGet {
		return &http.Response{
			StatusCode: http.StatusOK,
			Header:     http.Header{api.HeaderMember: {"db1"}},
			Body:       io.NopCloser(strings.NewReader(`{"name":"default"}`)),
		}, nil
	}
	<-req.Context().Done()
	return nil, req.Context().Err()
}

// runStuck runs a command line against a stuckMember, in fake time.
func runStuck(t *testing.T, line string, reportWaits bool) (exit int, out, errs string) {
	return runWaiting(t, stuckMember{}, line, reportWaits)
}

// runWaiting runs a command line against a member, in fake time.
func runWaiting(t *testing.T, member http.RoundTripper, line string, reportWaits bool) (exit int, out, errs string) {
	home := t.TempDir()
	env := func(name string) string {
		return map[string]string{"HOME": home, contexts.EnvEndpoints: "http://db1.invalid:9501"}[name]
	}
	synctest.Test(t, func(t *testing.T) {
		streams, stdout, stderr := iostreams.Test()
		f := &ctl.Factory{IO: streams, Env: env, Transport: member, ReportWaits: reportWaits}
		exit = ctl.Run(t.Context(), f, verbs.All, strings.Fields(line))
		out = stdout.String()
		errs = stderr.String()
	})
	return exit, out, errs
}

func TestCommands_SayWhatTheyWaitFor(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"members remove eu-west --confirm=eu-west",
		"promote eu-west --yes",
		"users delete ann --collection default --confirm=ann",
	} {
		line += " --timeout 50s"
		wantExit, wantOut, _ := runStuck(t, line, false)
		exit, out, errs := runStuck(t, line, true)
		if exit != wantExit || out != wantOut {
			t.Errorf("%s: exit %d with the output %q, want %d with %q", line, exit, out, wantExit, wantOut)
		}
		if lines := strings.Count(errs, "waiting for db1.invalid:9501 to serve "); lines < 1 || lines > 2 {
			t.Errorf("%s: %d lines say what it waits for, want one or two:\n%s", line, lines, errs)
		}

		if _, _, errs := runStuck(t, line+" -o json", true); strings.Count(errs, "\n") != 1 || !strings.HasPrefix(errs, "{") {
			t.Errorf("%s: with -o json, stderr has more than the error:\n%s", line, errs)
		}
	}
}

// hesitantMember is a member that makes no snapshot, and needs a while for each response.
type hesitantMember struct{}

func (hesitantMember) RoundTrip(req *http.Request) (*http.Response, error) {
	<-time.After(1900 * time.Millisecond)
	if req.URL.Path == "/healthz" || req.URL.Path == "/cluster/status" {
		return stuckMember{}.RoundTrip(req)
	}

	return &http.Response{
		StatusCode: http.StatusServiceUnavailable,
		Header:     http.Header{api.HeaderMember: {"db1"}, "Content-Type": {api.ProblemType}},
		Body:       io.NopCloser(strings.NewReader(`{"code":"no_leader","detail":"no leader is known"}`)),
	}, nil
}

func TestBackupSave_DoesNotBlameTheStoreForTheCluster(t *testing.T) {
	t.Parallel()
	_, _, errs := runWaiting(t, hesitantMember{}, "backup save "+t.TempDir()+" --timeout 20s", true)
	if strings.Contains(errs, "waiting for the backup store") || !strings.Contains(errs, "waiting for ") {
		t.Errorf("the notes do not lead to the cluster:\n%s", errs)
	}
}
