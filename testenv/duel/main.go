// Command duel compares the change feeds of Tidal with a watch of etcd and an ordered consumer of NATS JetStream: three
// members each on this machine, under the same load, in turn. Only ratios from one run count.
//
//	go -C testenv/duel run . -rounds 5
//	go -C testenv/duel run . -writes         # writes, beside those of etcd
//	go -C testenv/duel run . -fleet 100000   # an event hub, and lists of its clusters beside lists of keys in etcd
//
// It is a module of its own, so that Tidal links neither etcd nor NATS. It builds all servers first; a system that cannot
// be built or started is left out: "skipped: why".
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// system is a cluster of three members.
type system interface {
	// start starts the members in dir with the binaries in bin, and returns once a write was acknowledged.
	start(ctx context.Context, bin, dir string) error
	stop()
	pids() []int
	// writer returns a function that writes a value under a number. It returns once a majority has stored the value.
	writer(ctx context.Context) (func(n int) error, error)
	// follow calls got with the number of each write, until ctx ends.
	follow(ctx context.Context, member int, c consumer, got func(n int)) error
}

// consumer says how writes are followed.
type consumer struct {
	fromStart bool // with those of the past, not only from now on
	alone     bool // latency counts, not throughput: systems with a mode for it use it
	ready     func()
}

var systems = []struct {
	name, binary, source string
	make                 func() system
}{
	{"etcd", "etcd", "go.etcd.io/etcd/server/v3", func() system { return &etcd{} }},
	{"NATS", "nats-server", "github.com/nats-io/nats-server/v2", func() system { return &jetStream{} }},
	{"Tidal", "tidald", "", func() system { return &tidal{} }},
}

func main() {
	rounds := flag.Int("rounds", 5, "how often each system is measured")
	load := flag.Duration("for", 2*time.Second, "duration of each measurement under load")
	consumers := flag.Int("consumers", 100, "consumers at once")
	bin := flag.String("bin", "", "directory with the binaries; those that are missing are built into it")
	write := flag.Bool("writes", false, "compare writes with those of etcd instead")
	rows := flag.String("rows", "", "with -writes, only these rows, separated by commas; an unknown one lists them")
	before := flag.String("before", "", "with -writes, an earlier tidald that is measured too")
	cache := flag.String("cache", "", "with -writes, the setting state.cache of Tidal")
	clusters := flag.Int("fleet", 0, "measure an event hub with this many clusters instead")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var err error
	switch {
	case *write:
		d := &writeDuel{bin: *bin, rounds: *rounds, load: *load, cache: *cache, before: *before}
		err = d.run(ctx, strings.FieldsFunc(*rows, func(r rune) bool { return r == ',' }))
	case *clusters > 0:
		err = fleet(ctx, *bin, *rounds, *clusters, *load)
	default:
		err = run(ctx, *bin, *rounds, *load, *consumers)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, bin string, rounds int, load time.Duration, consumers int) error {
	dir, err := os.MkdirTemp("", "duel-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if bin == "" {
		bin = dir
	}
	results := map[string][]result{}
	for round := range rounds {
		for _, s := range systems {
			if round > 0 && results[s.name] == nil {
				continue
			}
			r, err := measure(ctx, s.make(), s.binary, s.source, bin, filepath.Join(dir, fmt.Sprint(s.name, round)), load, consumers)
			if err != nil && round == 0 && s.source != "" {
				fmt.Printf("skipped: %s: %v\n", s.name, err)
				continue
			}
			if err != nil && s.source == "" {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			if err != nil { // a result without figures keeps the rounds of the systems in step
				r = result{}
				fmt.Fprintf(os.Stderr, "round %d, %s failed: %v\n", round+1, s.name, err)
			} else {
				fmt.Fprintf(os.Stderr, "round %d, %s: %s\n", round+1, s.name, r)
			}
			results[s.name] = append(results[s.name], r)
		}
	}
	table(results)
	return nil
}

func measure(ctx context.Context, s system, binary, source, bin, dir string, load time.Duration, consumers int) (r result, err error) {
	if err := build(ctx, bin, binary, source); err != nil {
		return r, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	defer s.stop()
	if err := s.start(ctx, bin, dir); err != nil {
		return r, err
	}
	return measurements(ctx, s, load, consumers)
}

// build builds a server, unless bin has it.
func build(ctx context.Context, bin, binary, source string) error {
	to := filepath.Join(bin, binary)
	if _, err := os.Stat(to); err == nil {
		return nil
	}
	args := []string{"build", "-o", to, source}
	if source == "" { // of this repository
		args = []string{"build", "-C", "../..", "-o", to, "./cmd/" + binary}
	}
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w: %s", binary, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// table prints the ratios of Tidal's results to those of the others: median [lowest–highest] of the rounds.
func table(results map[string][]result) {
	ratio := func(to string, value func(result) float64) string {
		var all []float64
		for i, r := range results[to] {
			if value(r) > 0 && i < len(results["Tidal"]) {
				all = append(all, value(results["Tidal"][i])/value(r))
			}
		}
		if len(all) == 0 {
			return "skipped"
		}
		slices.Sort(all)
		return fmt.Sprintf("%.2f× [%.2f–%.2f]", all[len(all)/2], all[0], all[len(all)-1])
	}
	fmt.Println("\n| | etcd | NATS |\n|---|---|---|")
	for _, row := range []struct {
		name  string
		value func(result) float64
	}{
		{"time from a write to its event, median", func(r result) float64 { return r.p50.Seconds() }},
		{"the same, 99th percentile", func(r result) float64 { return r.p99.Seconds() }},
		{"events for each second of CPU time", func(r result) float64 { return r.perCPU }},
		{"events per second while catching up", func(r result) float64 { return r.catchUp }},
		{"99th percentile of writes, with consumers", func(r result) float64 { return r.loadedP99.Seconds() }},
	} {
		fmt.Printf("| %s | %s | %s |\n", row.name, ratio("etcd", row.value), ratio("NATS", row.value))
	}
	var slower []float64
	for _, r := range results["Tidal"] {
		slower = append(slower, r.loadedP99.Seconds()/r.aloneP99.Seconds())
	}
	slices.Sort(slower)
	fmt.Printf("\n99th percentile of Tidal's writes with consumers, to that without: %.2f× [%.2f–%.2f]\n", slower[len(slower)/2], slower[0], slower[len(slower)-1])
}
