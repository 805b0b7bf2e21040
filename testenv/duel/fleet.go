package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	fleetPage     = 1000
	fleetRate     = 5000 // events per second, while pages are read
	fleetBatch    = 50   // events in one request then
	listsAtOnce   = 5
	lastOfFleet   = "db-999999"
	fleetEvents   = "/api/v1/events"
	fleetSnapshot = "/api/v2/events"
)

// fleetEvent is an event of a cluster, about as large as those of Tidal clusters.
func fleetEvent(i, round int) (cluster, event string) {
	cluster = fmt.Sprintf("db-%06d", i)
	return cluster, fmt.Sprintf(`{"cluster":"%s","kind":"leader_elected","health":"ok","text":"td-1 leads term %d","labels":{"region":"r%d","version":"1.4.2"},"state":{"leader":"td-1","needed":2,"term":7,"up":3,"voters":3},"expect":"24h"}`, cluster, round, i%4)
}

// fleet prints the figures of an event hub, with etcd in the same run.
func fleet(ctx context.Context, bin string, rounds, clusters int, load time.Duration) error {
	dir, err := os.MkdirTemp("", "duel-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if bin == "" {
		bin = dir
	}
	if err := build(ctx, bin, "tidald", ""); err != nil {
		return err
	}
	var ours tidal
	defer ours.stop()
	if err := ours.start(ctx, bin, dir); err != nil {
		return err
	}
	fmt.Printf("%d clusters\n\n| measurement | target | measured |\n|---|---|---|\n", clusters)
	row := func(name, target, format string, args ...any) {
		fmt.Printf("| %s | %s | %s |\n", name, target, fmt.Sprintf(format, args...))
	}
	for from := 0; from < clusters; from += fleetPage {
		if err := ours.publish(ctx, from, min(fleetPage, clusters-from), 0); err != nil {
			return err
		}
	}
	follower := ours.url(0)
	if follower == ours.leader { // it has the window already, to find silent clusters
		follower = ours.url(1)
	}
	began := time.Now()
	if _, err := request(ctx, "GET", follower+fleetSnapshot+"?limit=1", nil); err != nil {
		return err
	}
	row("time to load the window", "< 1 s", "%.2f s", time.Since(began).Seconds())

	peer, err := etcdFleet(ctx, bin, dir, clusters)
	if err != nil {
		row("CPU time to list all clusters, to that of etcd", "≤ 0.1×", "skipped: %v", err)
	} else {
		var ratios, each []float64
		for range rounds {
			own, err := perList(ours.served(), func() error { return ours.list(ctx, clusters) })
			if err != nil {
				return err
			}
			theirs, err := perList(peer.served, func() error { return peer.list(ctx, clusters) })
			if err != nil {
				return err
			}
			ratios, each = append(ratios, own/theirs), append(each, own)
		}
		slices.Sort(ratios)
		slices.Sort(each)
		row("CPU time to list all clusters, to that of etcd", "≤ 0.1×", "%.3f× [%.3f–%.3f], %.0f ms", ratios[rounds/2], ratios[0], ratios[rounds-1], 1000*each[rounds/2])
		peer.stop()
	}
	p99, rate, err := ours.loadedPages(ctx, clusters, load)
	if err != nil {
		return err
	}
	row(fmt.Sprintf("99th percentile of a page at %.0f events per second", rate), "< 5 ms", "%.1f ms", 1000*p99.Seconds())
	ours.stop()
	ours.dev = nil

	memory, err := testFigures(ctx, `([\d.]+) x-payload`, "-run", "none", "-bench", "Hub/memory", "-benchtime", "1x", "./daemon/stream/eventhub")
	if err != nil {
		return err
	}
	row("memory of the window with three generations, to the payload", "≤ 3×", "%s×", strings.Join(memory, ""))
	args := []string{"-tags", "soak", "-v", "-timeout", "30m", "-run", "Soak_(LateCommits|FleetFigures)", "./daemon/stream/eventhub/mysql"}
	if clusters == 100_000 {
		args = append(args, "-figures")
	}
	source, err := testFigures(ctx, `(?:figure|skipped): (.*)`, args...)
	for _, figure := range source {
		row("MySQL source", "≤ 0.05× rows, no event only found by a scan", "%s", figure)
	}
	return err
}

// testFigures runs a test of this repository, and returns what it prints after a pattern.
func testFigures(ctx context.Context, pattern string, args ...string) (all []string, err error) {
	out, err := exec.CommandContext(ctx, "go", append([]string{"-C", "../..", "test", "-count=1"}, args...)...).CombinedOutput()
	for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(out, -1) {
		all = append(all, string(m[1]))
	}
	if err != nil {
		return all, fmt.Errorf("go test %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return all, nil
}

// perList returns the CPU time of a process for one list.
func perList(pid int, list func() error) (float64, error) {
	before := cpu([]int{pid})
	for range listsAtOnce {
		if err := list(); err != nil {
			return 0, err
		}
	}
	return (cpu([]int{pid}) - before) / listsAtOnce, nil
}

// served returns the process that leads, which clients ask.
func (t *tidal) served() int {
	for i := range t.members {
		if t.url(i) == t.leader {
			return t.members[i].PID
		}
	}
	return 0
}

func (t *tidal) publish(ctx context.Context, from, n, round int) error {
	var body bytes.Buffer
	for i := range n {
		_, event := fleetEvent(from+i, round)
		fmt.Fprintln(&body, event)
	}
	_, err := request(ctx, "POST", t.leader+fleetEvents, &body)
	return err
}

func request(ctx context.Context, method, url string, body io.Reader) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	whole := bytes.NewBuffer(make([]byte, 0, max(resp.ContentLength, 0)+bytes.MinRead))
	_, err = whole.ReadFrom(resp.Body)
	answer := whole.Bytes()
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d: %.300s", resp.StatusCode, answer)
	}
	return answer, err
}

func (t *tidal) page(ctx context.Context, query url.Values) ([]byte, error) {
	return request(ctx, "GET", t.leader+fleetSnapshot+"?"+query.Encode(), nil)
}

// position is what the next request for a page names.
type position struct {
	Epoch, Snapshot string
	Cursor          string `json:"next_cursor"`
	Complete        bool
}

// positionOf reads it from both ends of a page: the client is not measured, but shares the machine.
func positionOf(page []byte) (p position, err error) {
	head, _, found := bytes.Cut(page, []byte(`,"high_watermark"`))
	tail := bytes.LastIndex(page, []byte(`"next_cursor"`))
	if !found || tail < 0 {
		return p, errors.New("the response is no page")
	}
	return p, json.Unmarshal(slices.Concat(head, []byte(","), page[tail:]), &p)
}

// list reads all clusters.
func (t *tidal) list(ctx context.Context, clusters int) error {
	query, n := url.Values{"limit": {fmt.Sprint(fleetPage)}}, 0
	for {
		body, err := t.page(ctx, query)
		if err != nil {
			return err
		}
		n += bytes.Count(body, []byte(`"cluster":`))
		p, err := positionOf(body)
		if err != nil {
			return err
		}
		if p.Complete {
			break
		}
		query.Set("epoch", p.Epoch)
		query.Set("snapshot", p.Snapshot)
		query.Set("cursor", p.Cursor)
	}
	if n != clusters {
		return fmt.Errorf("Tidal lists %d clusters, want %d", n, clusters)
	}
	return nil
}

// loadedPages reads pages while events are published, and returns how long they take and the rate that was reached.
func (t *tidal) loadedPages(ctx context.Context, clusters int, load time.Duration) (p99 time.Duration, rate float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, load)
	defer cancel()
	published := make(chan int)
	go func() {
		ticker := time.NewTicker(time.Second * fleetBatch / fleetRate)
		defer ticker.Stop()
		n := 0
		defer func() { published <- n }()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			if t.publish(ctx, n*7919%(clusters-fleetBatch), fleetBatch, n) == nil {
				n += fleetBatch
			}
		}
	}()
	var took []time.Duration
	query := url.Values{"limit": {fmt.Sprint(fleetPage)}}
	for ctx.Err() == nil {
		began := time.Now()
		body, bad := t.page(ctx, query)
		if ctx.Err() != nil {
			break
		}
		if bad != nil {
			err = bad
			cancel()
			break
		}
		took = append(took, time.Since(began))
		p, bad := positionOf(body)
		if query = (url.Values{"limit": {fmt.Sprint(fleetPage)}}); bad == nil && !p.Complete {
			query.Set("epoch", p.Epoch)
			query.Set("snapshot", p.Snapshot)
			query.Set("cursor", p.Cursor)
		}
	}
	rate = float64(<-published) / load.Seconds()
	if err != nil || len(took) == 0 {
		return 0, rate, errors.Join(err, errors.New("no page was read"))
	}
	slices.Sort(took)
	return took[len(took)*99/100], rate, nil
}

// peerFleet is the same fleet in etcd.
type peerFleet struct {
	etcd
	client *clientv3.Client
	served int
}

func etcdFleet(ctx context.Context, bin, dir string, clusters int) (*peerFleet, error) {
	p := &peerFleet{}
	err := build(ctx, bin, "etcd", "go.etcd.io/etcd/server/v3")
	if err == nil {
		err = os.MkdirAll(filepath.Join(dir, "etcd"), 0o755)
	}
	if err == nil {
		err = p.start(ctx, bin, filepath.Join(dir, "etcd"))
	}
	if err == nil {
		p.client, err = dialEtcd(p.leader)
	}
	for from := 0; err == nil && from < clusters; from += 100 {
		var puts []clientv3.Op
		for i := from; i < min(from+100, clusters); i++ {
			cluster, event := fleetEvent(i, 0)
			puts = append(puts, clientv3.OpPut(cluster, event))
		}
		_, err = p.client.Txn(ctx).Then(puts...).Commit()
	}
	if err != nil {
		p.stop()
		return nil, err
	}
	for i, pid := range p.pids() {
		if etcdClient(i) == p.leader {
			p.served = pid
		}
	}
	return p, nil
}

func (p *peerFleet) stop() {
	if p.client != nil {
		p.client.Close()
	}
	p.etcd.stop()
}

// list reads all clusters in pages of one revision, as Kubernetes does.
func (p *peerFleet) list(ctx context.Context, clusters int) error {
	key, revision, n := "db-", int64(0), 0
	for more := true; more; {
		resp, err := p.client.Get(ctx, key, clientv3.WithRange(lastOfFleet+"\x00"), clientv3.WithLimit(fleetPage), clientv3.WithRev(revision))
		if err != nil {
			return err
		}
		if more = resp.More; len(resp.Kvs) > 0 {
			key = string(resp.Kvs[len(resp.Kvs)-1].Key) + "\x00"
		}
		n, revision = n+len(resp.Kvs), resp.Header.Revision
		if revision == 0 {
			return errors.New("etcd has no revision")
		}
	}
	if n != clusters {
		return fmt.Errorf("etcd lists %d clusters, want %d", n, clusters)
	}
	return nil
}
