package verbs_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// memberWithoutLog serves what ap-south does while it has no log. With an id, it has been admitted and is waiting for its snapshot.
func memberWithoutLog(t *testing.T, id string) (url string) {
	t.Helper()
	return memberWithStatus(t, api.LocalStatus{Name: "ap-south", ID: id, ClusterID: "c0ffee"})
}

func memberWithStatus(t *testing.T, status api.LocalStatus) (url string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "ap-south")

		var body any = struct{}{}
		switch r.URL.Path {
		case "/healthz":
		case "/cluster/status/local":
			body = status
		default:
			problem := api.NewProblem(api.CodeNotReady, "replica closed")
			w.Header().Set("Content-Type", api.ProblemType)
			w.WriteHeader(problem.Status)
			body = problem
		}

		if err := json.NewEncoder(w).Encode(body); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// The survivor refuses a plan while a member that it gives up is running, whether or not that member has a log.
func TestRecover_SaysToStopAMemberWithoutALog(t *testing.T) {
	t.Parallel()
	for id, mustStop := range map[string]bool{"3": true, "": false} {
		endpoints := []string{survivor(t).url, memberWithoutLog(t, id)}
		file := filepath.Join(t.TempDir(), "plan.json")

		exit, out, errs := run(t, endpoints, "recover", "plan", "--out", file)
		if exit != exitcode.OK || strings.Contains(out, "stop it before you apply") != mustStop {
			t.Errorf("id %q: recover plan exits with %d\n%s%s", id, exit, out, errs)
		}

		exit, out, errs = run(t, endpoints, "recover", "apply", file, "--dry-run")
		if isRefused := exit == exitcode.Refused; isRefused != mustStop {
			t.Errorf("id %q: the dry run exits with %d\n%s%s", id, exit, out, errs)
		}
	}
}

func TestRecover_SaysThatNoMemberHasALog(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "plan.json")

	exit, _, errs := run(t, []string{memberWithoutLog(t, "3")}, "recover", "plan", "--out", file)
	namesCause := strings.Contains(errs, "no member that responds has a log") && !strings.Contains(errs, "no endpoint responded")
	if exit != exitcode.Unreachable || !namesCause || !strings.Contains(errs, "tidald inspect") {
		t.Errorf("recover plan exits with %d\n%s", exit, errs)
	}
}

// The old data is beside the data directory, and a recovery would remove its member for good.
func TestRecover_RefusesWhileARestoreIsUnfinished(t *testing.T) {
	t.Parallel()
	emptied := memberWithStatus(t, api.LocalStatus{Name: "ap-south", Identity: &api.Identity{RestoreID: "r1"}})
	file := filepath.Join(t.TempDir(), "plan.json")

	exit, out, errs := run(t, []string{survivor(t).url, emptied}, "recover", "plan", "--out", file)
	if exit != exitcode.Refused || !strings.Contains(errs, "restore_unfinished") || !strings.Contains(errs, "hosts restore --abandon") {
		t.Errorf("recover plan exits with %d\n%s%s", exit, out, errs)
	}

	// The plan may have been made while the emptied member was still stopped.
	alone := survivor(t).url
	if exit, out, errs := run(t, []string{alone}, "recover", "plan", "--out", file); exit != exitcode.OK {
		t.Fatalf("recover plan exits with %d\n%s%s", exit, out, errs)
	}
	for _, flag := range []string{"--dry-run", "--confirm=us-west"} {
		exit, out, errs := run(t, []string{alone, emptied}, "recover", "apply", file, flag)
		if exit != exitcode.Refused || !strings.Contains(errs, "restore_unfinished") {
			t.Errorf("recover apply %s exits with %d\n%s%s", flag, exit, out, errs)
		}
	}
}

// A survivor behind a partition cannot reach the other members, but the operator may.
func TestRecoverApply_RefusesWhileAGivenUpMemberRespondsToTheOperator(t *testing.T) {
	t.Parallel()
	cutOff := survivor(t)
	file := filepath.Join(t.TempDir(), "plan.json")
	if exit, out, errs := run(t, []string{cutOff.url}, "recover", "plan", "--out", file); exit != exitcode.OK {
		t.Fatalf("recover plan exits with %d\n%s%s", exit, out, errs)
	}

	exit, out, errs := run(t, []string{cutOff.url, memberWithoutLog(t, "3")}, "recover", "apply", file, "--confirm=us-west")
	if exit != exitcode.Refused || !strings.Contains(errs, string(api.CodeStillAnswers)) || len(cutOff.got) > 0 {
		t.Errorf("recover apply exits with %d after sending %d plans\n%s%s", exit, len(cutOff.got), out, errs)
	}
}

func TestRecoverPlan_AsksBeforeItDiscardsTheLogOfAMemberThatCannotStart(t *testing.T) {
	t.Parallel()
	const inspection = `{"state":"broken","findings":[{"code":"corrupt_data_dir","detail":"votes is corrupt"}],"name":"us-east","id":%q,
		"incarnation":"us-east","cluster_id":"c0ffee","group":"0","history":"0","term":7,"last":{"term":7,"index":%d},"commit_index":89}`

	for name, c := range map[string]struct {
		id    string
		last  int // The survivor's log ends at 90.
		flags []string
		exit  int
		says  string
	}{
		"a newer log":       {"1", 95, nil, exitcode.Refused, "it cannot be started (votes is corrupt)"},
		"an accepted loss":  {"1", 95, []string{"--override=newer_log"}, exitcode.OK, "The writes that only us-east has"},
		"an older log":      {"1", 89, nil, exitcode.OK, "survivor"},
		"an unknown member": {"", 95, nil, exitcode.Refused, "no member can start"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "us-east.json")
		if err := os.WriteFile(file, fmt.Appendf(nil, inspection, c.id, c.last), 0o600); err != nil {
			t.Fatal(err)
		}

		args := append([]string{"recover", "plan", "--out", filepath.Join(dir, "plan.json"), "--inspection", file}, c.flags...)
		exit, out, errs := run(t, []string{survivor(t).url}, args...)
		if exit != c.exit || !strings.Contains(out+errs, c.says) {
			t.Errorf("%s: recover plan exits with %d\n%s%s", name, exit, out, errs)
		}
	}
}
