package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// collectionRestorer runs the real tidalctl on the cluster old, with a directory for temporary files of its own.
type collectionRestorer struct {
	*twoClusters
	tmp string
}

func (r collectionRestorer) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(r.t.Context(), Ctl(r.t), strings.Fields("-c old backup restore "+strings.ReplaceAll(line, "DIR", r.dir))...)
	cmd.Env = []string{"PATH=" + filepath.Dir(Binary(r.t)), "HOME=" + r.dir, "TMPDIR=" + r.tmp, "TIDALCTL_CONFIG=" + filepath.Join(r.dir, "config.yaml")}
	return cmd
}

func (r collectionRestorer) restores(want int, line string, texts ...string) {
	r.t.Helper()
	cmd := r.command(line)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != want || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(out), text) }) {
		r.t.Fatalf("backup restore %s: %v, want exit %d and %q:\n%s", line, err, want, texts, out)
	}
	if err := r.leftNothing(); err != nil {
		r.t.Fatal(err)
	}
}

func (r collectionRestorer) leftNothing() error {
	if left, err := os.ReadDir(r.tmp); err != nil || len(left) > 0 {
		return fmt.Errorf("the directory for temporary files contains %v (%v)", left, err)
	}
	return nil
}

// halfway runs a restore through a proxy, which calls then when the first rows are stored and tidalctl has no response yet. If last
// is set, no further rows get through. It returns the exit code.
func (r collectionRestorer) halfway(line string, last bool, then func(*os.Process)) (exit int, printed string) {
	follower := r.old.Members[slices.IndexFunc(r.old.Members, func(m api.DevMember) bool { return m.Name != r.old.Leader() })]
	to, err := url.Parse(follower.HTTP)
	if err != nil {
		r.t.Fatal(err)
	}
	var process atomic.Pointer[os.Process]
	var parts atomic.Int64
	members := httputil.NewSingleHostReverseProxy(to)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch isPart := req.Method == http.MethodPost && req.URL.Path == "/sources/restore-rows"; {
		case isPart && parts.Add(1) == 1:
			members.ServeHTTP(httptest.NewRecorder(), req)
			then(process.Load())
			panic(http.ErrAbortHandler)
		case isPart && last:
			panic(http.ErrAbortHandler)
		}
		members.ServeHTTP(w, req)
	}))
	defer proxy.Close()
	var out lockedBuffer
	cmd := r.command(line + " --endpoint " + proxy.URL)
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	process.Store(cmd.Process)
	_ = cmd.Wait() // The caller judges the exit code.
	if parts.Load() == 0 {
		r.t.Fatalf("backup restore %s sent no rows:\n%s", line, out.String())
	}
	r.old.Until("the temporary member is removed", r.leftNothing)
	return cmd.ProcessState.ExitCode(), out.String()
}

// answers waits until the cluster gives the answers want about a collection.
func (r collectionRestorer) answers(name string, want []answer) {
	r.t.Helper()
	r.old.Until("the answers of the backup in "+name, func() error {
		got, err := answersOf(r.old, name)
		for i := range min(len(got), len(want)) {
			if !got[i].equals(want[i]) {
				return fmt.Errorf("got %v, want %v", got[i], want[i])
			}
		}
		if err == nil && len(got) != len(want) {
			return fmt.Errorf("got %d answers, want %d", len(got), len(want))
		}
		return err
	})
}

// A collection comes back as it was in the backup, whatever interrupts its restore, and is never merged with other data.
func TestRestoreCollection_IsExactAfterInterruptions(t *testing.T) {
	testenv.Long(t)
	r := collectionRestorer{startTwoClusters(t, 3), t.TempDir()}
	want := map[string][]answer{}
	for _, name := range []string{"parts", "whole"} {
		var hides []string // With them, the rows need several parts.
		for i := range 3000 {
			hides = append(hides, fmt.Sprintf(`{"collection":%q,"user":"shy%d","item":"f0001","op":"hide"}`, name, i))
		}
		r.must(r.old, "POST", "/hardnegs", "["+strings.Join(hides, ",")+"]")
	}
	healthy(r.old)
	r.exits(0, "-c old backup save DIR/store", "")
	_, id := r.run(t.Context(), nil, "backup list DIR/store -o name")
	first := "DIR/store@" + strings.TrimSpace(id)
	for _, name := range []string{"parts", "whole"} {
		r.old.Until("steady answers", func() error {
			got, err := answersOf(r.old, name)
			steady := slices.EqualFunc(got, want[name], answer.equals)
			want[name] = got
			if err == nil && !steady {
				return fmt.Errorf("the answers of %s are changing", name)
			}
			return err
		})
	}
	if err := r.view(t.Context(), 100); err != nil {
		t.Fatal(err)
	}

	r.restores(exitcode.Refused, "DIR/store --collection whole --yes", "has data", "--as", "collections delete whole")
	r.restores(exitcode.Usage, "DIR/store --collection whole --as copy", "pass --yes")
	r.restores(exitcode.NotFound, "DIR/store --collection wohle --yes", "default, parts, whole")
	r.restores(0, "DIR/store --collection whole --as copy --dry-run", "1,212 items", "does not exist")
	r.exits(exitcode.NotFound, "-c old collections show copy", "")

	// After kill -9, @latest means the same although the store has grown. The first run has not stored the final settings.
	r.must(r.old, "DELETE", "/collections/whole", "null")
	const latest = "DIR/store@latest --collection whole --yes"
	r.halfway(latest, true, func(p *os.Process) { _ = p.Kill() })
	r.exits(0, "-c old backup save DIR/store", "")
	r.restores(exitcode.Refused, "DIR/store --collection parts --as whole --yes", "another restore")
	r.restores(0, latest, "continuing", "100 %")
	r.answers("whole", want["whole"])
	r.restores(exitcode.Refused, latest, "already restored")

	// Under another name, the items of a sharded collection stay in their shards, also when that is restored in turn.
	r.restores(0, first+" --collection parts --as renamed --yes")
	r.answers("renamed", want["parts"])
	r.exits(0, "-c old backup save DIR/second", "")
	r.restores(0, "DIR/second --collection renamed --as again --yes")
	r.answers("again", want["parts"])
	r.exits(0, "-c old export --collection again", `"placed_as":"parts"`)

	// Ctrl-C interrupts the first run.
	r.must(r.old, "DELETE", "/collections/parts", "null")
	sharded := first + " --collection parts --yes"
	if exit, printed := r.halfway(sharded, true, func(p *os.Process) { _ = p.Signal(os.Interrupt) }); exit != exitcode.Interrupted {
		t.Fatalf("exit %d after Ctrl-C:\n%s", exit, printed)
	}
	r.restores(0, sharded, "continuing")
	r.answers("parts", want["parts"])

	// One run outlasts the loss of the leader.
	leader := r.old.Leader()
	if exit, printed := r.halfway(first+" --collection whole --as leaderless --yes", false, func(*os.Process) { r.old.Signal(leader, syscall.SIGKILL) }); exit != 0 {
		t.Fatalf("exit %d after the loss of the leader:\n%s", exit, printed)
	}
	healthy(r.old)
	r.answers("leaderless", want["whole"])

	// At least one of two concurrent runs succeeds.
	var runs sync.WaitGroup
	var succeeded atomic.Bool
	for range 2 {
		runs.Go(func() {
			out, err := r.command(first + " --collection whole --as twice --yes").CombinedOutput()
			t.Logf("%v: %s", err, out)
			succeeded.CompareAndSwap(false, err == nil)
		})
	}
	runs.Wait()
	if !succeeded.Load() {
		t.Fatal("both concurrent runs have failed")
	}
	r.answers("twice", want["whole"])

	// A signal that a client sends in the middle is reported.
	_, printed := r.halfway(first+" --collection whole --as busy --yes", false, func(*os.Process) {
		r.must(r.old, "POST", "/signals", `{"collection":"busy","item":"f0001","signal":"view"}`)
	})
	if !strings.Contains(printed, "clients sent 1 signal") {
		t.Errorf("the restore does not report the signal:\n%s", printed)
	}
}
