//go:build soak && linux

package jobs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
	"github.com/tidaldb/tidal/testenv/gauge"
)

// Short jobs are repeated, so that background work does not dominate their cost.
const (
	requestRepeats = 50
	commandRepeats = 3
)

const patience = 10 * time.Minute

// cost is what one repetition of a job used.
type cost struct {
	cpu   time.Duration // of the member, tidalctl and its child processes
	floor time.Duration // the CPU time of the least that such a job could do
	peak  int64         // the member's resident bytes
}

// runner runs jobs on one member. Its methods fail the benchmark after any error.
type runner struct {
	b      *testing.B
	in     input
	items  int
	dir    string
	member api.DevMember
	random *rand.Rand

	commandCPU time.Duration // the total of all commands so far
}

// startRunner starts a member with the input's empty collections. It runs until stop is called or the benchmark ends.
func startRunner(b *testing.B, in input, items int) (r *runner, stop func()) {
	// These are the defaults of tidald serve. With dev's faster ticks, an idle member uses more CPU time.
	defaults := []string{"--set", "election.tick=100ms", "--set", "election.election_ticks=10"}
	c := cluster.Start(b, cluster.Binary(b), cluster.Options{Nodes: 1, Args: defaults})

	r = &runner{b: b, in: in, items: items, dir: b.TempDir(), member: c.Members[0], random: rand.New(rand.NewPCG(3, 4))}
	r.createCollections()
	return r, c.Stop
}

// runAll starts a member, and returns the cost of each job for the given number of items.
func runAll(b *testing.B, in input, items int) (costs []cost) {
	r, stop := startRunner(b, in, items)
	defer stop()

	bulkFloor := r.writeFiles()
	requestFloor := r.measure(job{name: "GET /healthz"}).cpu
	commandFloor := r.measure(job{name: "--version"}).cpu

	for _, j := range jobs {
		used := r.measure(j)
		switch _, _, isRoute := j.route(); {
		case j.isBulk:
			used.floor = bulkFloor
		case isRoute:
			used.floor = requestFloor
		default:
			used.floor = commandFloor
		}
		costs = append(costs, used)
	}
	return costs
}

func (r *runner) check(err error) {
	r.b.Helper()
	if err != nil {
		r.b.Fatal(err)
	}
}

func (r *runner) createCollections() {
	r.command("wait --for=healthy")
	r.command(fmt.Sprint("collections create shop --sharded=", r.in.sharded))
	if r.in.itemsPerCollection == 0 {
		return
	}

	for n := range r.items / r.in.itemsPerCollection {
		r.check(r.send(http.MethodPut, fmt.Sprint("/collections/tenant", n), `{}`))
		r.check(r.send(http.MethodPost, "/items", fmt.Sprintf(`{"collection":"tenant%d","id":"a","title":"Oak chair"}`, n)))
	}
}

// writeFiles writes the input's files, and returns the CPU time that encoding/json needs to decode them once.
func (r *runner) writeFiles() time.Duration {
	files, err := r.in.files(r.items)
	r.check(err)
	for name, content := range files {
		r.check(os.WriteFile(filepath.Join(r.dir, name), content, 0o600))
	}

	runtime.GC() // The generator's garbage must not count.
	before := r.cpuTime(os.Getpid())
	for _, content := range files {
		for line := range bytes.Lines(content) {
			r.check(json.Unmarshal(line, new(any)))
		}
	}
	return r.cpuTime(os.Getpid()) - before
}

func (r *runner) cpuTime(pid int) time.Duration {
	used, err := gauge.CPUTime(pid)
	r.check(err)
	return used
}

// measure runs j, and returns its cost without a floor.
func (r *runner) measure(j job) cost {
	method, path, isRoute := j.route()
	repeats := commandRepeats
	switch {
	case j.isBulk:
		repeats = 1
	case isRoute:
		repeats = requestRepeats
	}

	const resetPeak = "5" // See proc_pid_clear_refs(5).
	r.check(os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", r.member.PID), []byte(resetPeak), 0o600))
	before := r.cpuTime(r.member.PID) + r.commandCPU

	for serial := range repeats {
		if isRoute {
			r.check(r.send(method, r.values(serial, url.QueryEscape).Replace(path), r.values(serial, strings.Clone).Replace(j.body)))
		} else {
			r.command(j.subject() + " " + r.values(serial, strings.Clone).Replace(j.args))
		}
	}
	if j.isBulk {
		r.awaitIndex()
	}

	used := r.cpuTime(r.member.PID) + r.commandCPU - before
	peak, err := gauge.PeakRSS(r.member.PID)
	r.check(err)
	return cost{cpu: used / time.Duration(repeats), peak: peak}
}

// values returns the replacer for a job's placeholders.
func (r *runner) values(serial int, escape func(string) string) *strings.Replacer {
	query, err := json.Marshal(vector(r.random))
	r.check(err)

	return strings.NewReplacer(
		"SERIAL", strconv.Itoa(serial),
		"ID", itemID(r.random.IntN(r.items)),
		"USER", fmt.Sprint("u", r.random.IntN(r.items/2)),
		"WORD", escape(r.in.word(skewed(r.random, vocabulary))),
		"VECTOR", string(query),
	)
}

func (r *runner) awaitIndex() {
	r.check(testenv.Poll(patience, 200*time.Millisecond, func() error {
		return r.send(http.MethodGet, "/search?collection=shop&q=oak&limit=0&require=complete&consistency=linearizable", "")
	}))
}

func (r *runner) send(method, path, body string) error {
	request, err := http.NewRequestWithContext(r.b.Context(), method, r.member.HTTP+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // It was only read.

	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s %.500s", method, path, response.Status, text)
	}
	return err
}

func (r *runner) command(line string) {
	cmd := exec.CommandContext(r.b.Context(), cluster.Ctl(r.b), strings.Fields(line)...)
	cmd.Dir = r.dir
	cmd.Env = []string{contexts.EnvEndpoints + "=" + r.member.HTTP, "HOME=" + r.dir, "PATH=" + filepath.Dir(cluster.Binary(r.b))}
	if output, err := cmd.CombinedOutput(); err != nil {
		r.b.Fatalf("tidalctl %s: %v\n%s", line, err, output)
	}

	r.commandCPU += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}
