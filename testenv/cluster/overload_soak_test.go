//go:build soak && linux

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tidaldb/tidal/daemon/api"
)

// starvation leaves each process a tenth of a core until ctx ends.
type starvation func(ctx context.Context, tb testing.TB, pids []int)

var starvations = map[string]starvation{"quota": starveByQuota, "crowd": starveByCrowd}

// starveByQuota acts like the limit of a container: a process runs for a tenth of each period, whatever its priorities are.
func starveByQuota(ctx context.Context, tb testing.TB, pids []int) {
	const period = 100 * time.Millisecond
	var throttles sync.WaitGroup
	for _, pid := range pids {
		pinToOneCore(tb, pid)
		throttles.Go(func() {
			for ctx.Err() == nil {
				_ = syscall.Kill(pid, syscall.SIGSTOP) // The checks afterwards find a process that has ended.
				<-time.After(period * 9 / 10)
				_ = syscall.Kill(pid, syscall.SIGCONT)
				<-time.After(period / 10)
			}
		})
	}
	throttles.Wait()
}

// starveByCrowd acts like a busy machine, on which a thread with a low priority gets only a hundredth of the core.
func starveByCrowd(ctx context.Context, tb testing.TB, pids []int) {
	for _, pid := range pids {
		pinToOneCore(tb, pid)
	}

	var spinners sync.WaitGroup
	for range 9 {
		spinner := exec.CommandContext(ctx, "sh", "-c", "while :; do :; done")
		spinner.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := spinner.Start(); err != nil {
			tb.Error(err)
			break
		}
		pinToOneCore(tb, spinner.Process.Pid)
		spinners.Go(func() { _ = spinner.Wait() }) // The context kills it.
	}
	spinners.Wait()
}

// pinToOneCore moves the threads of a process to the first core that the test may use. New threads inherit that.
func pinToOneCore(tb testing.TB, pid int) {
	var allowed, one unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		tb.Error(err)
		return
	}
	core := 0
	for !allowed.IsSet(core) {
		core++
	}
	one.Set(core)

	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // The checks afterwards find a process that has ended.
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		_ = unix.SchedSetaffinity(id, &one) // A thread may have ended.
	}
}

// flood is a number of clients that each send one kind of request, and give up on it after two seconds.
type flood struct {
	clients int
	request func() (method, path string, body any)
}

func floodedItem() string { return fmt.Sprint("item-", rand.IntN(50_000)) }

func floodedItems(count int) []map[string]any {
	items := make([]map[string]any, count)
	for i := range items {
		var title strings.Builder
		for range 30 {
			fmt.Fprintf(&title, "word%d ", rand.IntN(20_000))
		}
		items[i] = map[string]any{"id": floodedItem(), "attrs": map[string]any{"title": title.String(), "price": rand.IntN(100)}}
	}
	return items
}

var (
	signalFlood = flood{600, func() (string, string, any) {
		return http.MethodPost, "/signals", api.Signal{Item: floodedItem(), Signal: "view", User: fmt.Sprint("user-", rand.IntN(10_000))}
	}}
	batchFlood = flood{60, func() (string, string, any) {
		signals := make([]api.Signal, 1000)
		for i := range signals {
			signals[i] = api.Signal{Item: floodedItem(), Signal: "view", User: fmt.Sprint("user-", rand.IntN(10_000))}
		}
		return http.MethodPost, "/signals", signals
	}}
	itemFlood = flood{60, func() (string, string, any) { return http.MethodPost, "/items", floodedItems(200) }}
	readFlood = flood{300, func() (string, string, any) {
		return http.MethodGet, fmt.Sprintf("/search?q=word%d&consistency=linearizable", rand.IntN(2_000)), nil
	}}

	floods = map[string][]flood{
		"signals": {signalFlood}, "batches": {batchFlood}, "items": {itemFlood}, "reads": {readFlood},
		"all": {signalFlood, batchFlood, itemFlood, readFlood},
	}
)

// send floods all members for a time.
func (c *Cluster) send(floods []flood, lasting time.Duration) {
	client := &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 1000}}
	defer client.CloseIdleConnections()

	end := time.Now().Add(lasting)
	var clients sync.WaitGroup
	for _, f := range floods {
		for n := range f.clients {
			clients.Go(func() {
				for time.Now().Before(end) {
					method, path, body := f.request()
					if _, err := do(client, method, c.Members[n%len(c.Members)], path, body, nil); err != nil {
						<-time.After(100 * time.Millisecond)
					}
				}
			})
		}
	}
	clients.Wait()
}

// overload floods three starved members that scrub all the time. It returns how long after the flood each of them, still
// starved, has taken a write and served a linearizable read. No write of a ledger beside the flood may be lost.
func overload(tb testing.TB, binary string, starve starvation, floods []flood, lasting time.Duration) time.Duration {
	tb.Helper()
	c := Start(tb, binary, Options{Args: []string{
		"--set", "election.tick=100ms", "--set", "election.election_ticks=10", "--set", "replication.scrub_every=1s",
	}})
	defer c.Stop()
	ledger := NewLedger(c, 3)
	c.Until("a catalogue", func() error {
		_, err := c.Do(http.MethodPost, c.Members[0], "/items", floodedItems(1000), nil)
		return err
	})

	var pids []int
	for _, m := range c.Members {
		pids = append(pids, c.pid(m.Name))
	}
	ctx, cancel := context.WithCancel(tb.Context())
	var starving sync.WaitGroup
	starving.Go(func() { starve(ctx, tb, pids) })
	defer starving.Wait()
	defer cancel()

	var ended time.Time
	ledger.During(func() {
		c.send(floods, lasting)
		ended = time.Now()
	})
	for _, m := range c.Members {
		c.Until(m.Name+" to serve", func() error {
			if _, err := c.Do(http.MethodPost, m, "/items", map[string]string{"id": "after"}, nil); err != nil {
				return err
			}
			return c.Get(m, "/items/after?consistency=linearizable", nil)
		})
	}
	took := time.Since(ended)

	cancel()
	starving.Wait()
	ledger.Check()
	return took
}

func TestSoak_StarvedMembersRecover(t *testing.T) {
	overload(t, Binary(t), starveByCrowd, floods["all"], 10*time.Second)
}

// BenchmarkRecoveryFromOverload measures how long members with a tenth of a core need after a flood until all of them serve:
//
//	go test -tags soak -run none -bench RecoveryFromOverload -benchtime 1x -timeout 30m ./testenv/cluster
func BenchmarkRecoveryFromOverload(b *testing.B) {
	binary := Binary(b)
	for _, how := range []string{"quota", "crowd"} {
		for _, kind := range []string{"signals", "batches", "items", "reads", "all"} {
			b.Run(how+"/"+kind, func(b *testing.B) {
				var longest time.Duration
				for range b.N {
					longest = max(longest, overload(b, binary, starvations[how], floods[kind], 20*time.Second))
				}
				b.ReportMetric(longest.Seconds(), "s-to-serve")
			})
		}
	}
}
