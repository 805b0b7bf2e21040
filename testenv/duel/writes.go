package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	keys        = 100_000
	connections = 16  // of all clients of etcd together
	streamLines = 256 // that `tidalctl bench` has in flight on one stream
)

// rate is what came of one load.
type rate struct {
	PerSecond float64 `json:"per_second"`
	P99       float64 `json:"p99_ms"`
	Errors    int     `json:"errors"`
}

// writes compares writes of Tidal with puts of etcd. Both clusters run all the time and are loaded in turn.
func writes(ctx context.Context, bin string, rounds int, load time.Duration) error {
	dir, err := os.MkdirTemp("", "duel-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if bin == "" {
		bin = dir
	}
	theirs, ours := &etcd{}, &tidal{}
	for _, b := range []struct{ binary, source string }{{"etcd", "go.etcd.io/etcd/server/v3"}, {"tidald", ""}, {"tidalctl", ""}} {
		if err := build(ctx, bin, b.binary, b.source); err != nil {
			return err
		}
	}
	defer theirs.stop()
	if err := theirs.start(ctx, bin, dir); err != nil {
		return err
	}
	defer ours.stop()
	if err := ours.start(ctx, bin, dir); err != nil {
		return err
	}
	bench := func(op string, clients int) (rate, error) {
		var r struct{ Rows []rate }
		out, err := exec.CommandContext(ctx, filepath.Join(bin, "tidalctl"), "bench", "--endpoint", ours.leader, "--op", op, "--clients", fmt.Sprint(clients),
			"--size", fmt.Sprint(valueBytes), "--items", fmt.Sprint(keys), "--for", load.String(), "-o", "json").Output()
		if err == nil {
			err = json.Unmarshal(out, &r)
		}
		if err != nil || len(r.Rows) == 0 {
			return rate{}, fmt.Errorf("tidalctl bench --op %s: %w: %s", op, err, out)
		}
		return r.Rows[len(r.Rows)-1], nil
	}
	fmt.Print("| writes in flight | one signal per request | p99 | `/ingest` | p99 |\n|---:|---|---:|---|---:|\n")
	for _, clients := range []int{1, 64, 256, 1024} {
		loads := []func() (rate, error){
			func() (rate, error) { return putAll(ctx, theirs.leader, clients, load) },
			func() (rate, error) { return bench("signals", clients) },
		}
		if streams := clients / streamLines; streams > 0 { // as many writes are in flight as with the others
			loads = append(loads, func() (rate, error) { return bench("ingest", streams) })
		}
		measured := make([][]rate, len(loads))
		for round := range rounds + 1 { // the first one makes the keys
			for turn := range loads {
				which := (turn + round) % len(loads)
				r, err := loads[which]()
				if err == nil && r.Errors > 0 {
					err = fmt.Errorf("%d errors with %d clients", r.Errors, clients)
				}
				if err != nil {
					return err
				}
				if round > 0 {
					measured[which] = append(measured[which], r)
				}
			}
		}
		fmt.Printf("| %d |", clients)
		for _, mine := range measured[1:] {
			var speed, p99 []float64
			for i, r := range mine {
				speed, p99 = append(speed, r.PerSecond/measured[0][i].PerSecond), append(p99, r.P99/measured[0][i].P99)
			}
			slices.Sort(speed)
			slices.Sort(p99)
			fmt.Printf(" %.2f× [%.2f–%.2f] | %.2f |", speed[len(speed)/2], speed[0], speed[len(speed)-1], p99[len(p99)/2])
		}
		fmt.Println()
	}
	return nil
}

// putAll loads etcd: each client sends its next put once the last one was answered.
func putAll(ctx context.Context, endpoint string, clients int, load time.Duration) (rate, error) {
	var all []*clientv3.Client
	for range min(connections, clients) {
		c, err := dialEtcd(endpoint)
		if err != nil {
			return rate{}, err
		}
		defer c.Close()
		all = append(all, c)
	}
	took, failed := make([][]time.Duration, clients), make([]error, clients)
	began := time.Now()
	var loading sync.WaitGroup
	for i := range clients {
		loading.Go(func() {
			for time.Since(began) < load && failed[i] == nil {
				sent := time.Now()
				_, failed[i] = all[i%len(all)].Put(ctx, fmt.Sprintf("k%d", rand.IntN(keys)), value)
				took[i] = append(took[i], time.Since(sent))
			}
		})
	}
	loading.Wait()
	seconds := time.Since(began).Seconds()
	each := slices.Concat(took...)
	slices.SortFunc(each, cmp.Compare[time.Duration])
	return rate{PerSecond: float64(len(each)) / seconds, P99: 1000 * each[len(each)*99/100].Seconds()}, errors.Join(failed...)
}
