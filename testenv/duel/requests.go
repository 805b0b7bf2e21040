package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// requestRow describes a closed-loop workload: each client waits for one write to finish before sending the
// next.
type requestRow struct {
	name             string // for -rows
	title            string
	clients, signals int
	beside           besides
	goClient         bool // the clients are goroutines that share one client.Client
}

var requestRows = []requestRow{
	{name: "one", title: "one client", clients: 1, signals: 1},
	{name: "64", title: "64 clients", clients: 64, signals: 1},
	{name: "changes", title: "the same while items change", clients: 64, signals: 1, beside: besides{items: true}},
	{name: "feeds", title: "the same while personal feeds are read", clients: 64, signals: 1, beside: besides{feeds: true}},
	{name: "site", title: "the same with all that a site does", clients: 64, signals: 1, beside: besides{items: true, feeds: true, users: true, consumer: true}},
	{name: "go", title: "64 callers of one Go client", clients: 64, signals: 1, goClient: true},
	{name: "256", title: "256 clients", clients: 256, signals: 1},
	{name: "1024", title: "1,024 clients", clients: 1024, signals: 1},
	{name: "arrays", title: "64 clients, 16 signals in a request", clients: 64, signals: 16},
}

// requests compares signal requests with etcd puts from the same number of clients. The rows with feeds run
// last, because older releases only start maintaining a panel once they have served a personalized feed.
func (d *writeDuel) requests(ctx context.Context, rows []requestRow) error {
	ours, theirs, c := []*tidal{{}}, &etcd{}, catalogue{items: keys}
	if d.before != "" {
		ours = append(ours, &tidal{ports: 10, binary: d.before})
	}
	for _, t := range ours {
		defer t.stop()
		if err := d.begin(ctx, t, c); err != nil {
			return err
		}
	}
	defer theirs.stop()
	if err := theirs.start(ctx, d.bin, d.dir); err != nil {
		return err
	}
	fmt.Print("| | per processor second | per second | p99 |\n|---|---|---|---|\n")
	plain := slices.DeleteFunc(slices.Clone(rows), func(r requestRow) bool { return r.beside.feeds })
	for _, row := range append(plain, slices.DeleteFunc(rows, func(r requestRow) bool { return !r.beside.feeds })...) {
		if err := d.requestRow(ctx, ours, theirs, c, row); err != nil {
			return fmt.Errorf("%s: %w", row.title, err)
		}
	}
	return nil
}

// requestRow measures and prints one table row, plus a second for the older tidald if one was given.
// Connections are reused between turns.
func (d *writeDuel) requestRow(ctx context.Context, ours []*tidal, theirs *etcd, c catalogue, row requestRow) error {
	ctx, done := context.WithCancel(ctx)
	defer done()
	var sides []side
	for i, t := range ours {
		send, err := t.sender(ctx, c, row)
		if err != nil {
			return err
		}
		sides = append(sides, side{[]string{"Tidal", "before"}[i], t.pids(), row.beside.around(ctx, t, d.closedLoop(row.clients, row.signals, send))})
	}
	var putters []*clientv3.Client
	for range min(connections, row.clients) {
		putter, err := dialEtcd(theirs.leader)
		if err != nil {
			return err
		}
		defer func() { _ = putter.Close() }()
		putters = append(putters, putter)
	}
	puts := d.closedLoop(row.clients, 1, func(client int) error {
		_, err := putters[client%len(putters)].Put(ctx, itemID(skewed(keys)), value)
		return err
	})
	turns, err := d.inTurn(append(sides, side{"etcd", theirs.pids(), row.beside.around(ctx, etcdSite{putters[0]}, puts)})...)
	if err != nil {
		return err
	}
	for i, title := range []string{row.title, "… before"}[:len(ours)] {
		a, b := turns[i], turns[len(ours)]
		fmt.Printf("| %s | %s | %s | %s |\n", title, ratio(a, b, perCPU), ratio(a, b, perSecond), ratio(a, b, p99))
	}
	return nil
}

// sender returns the function that each of row's clients calls to write. Its connections are closed when ctx
// is done.
func (t *tidal) sender(ctx context.Context, c catalogue, row requestRow) (func(client int) error, error) {
	if !row.goClient {
		poster := newClient(row.clients)
		context.AfterFunc(ctx, poster.CloseIdleConnections)
		return func(int) error {
			return call(ctx, poster, "POST", t.leader+"/signals", c.request(row.signals), io.Discard)
		}, nil
	}
	shared, err := client.New(client.Options{Endpoints: []string{t.leader}})
	if err != nil {
		return nil, fmt.Errorf("make a client: %w", err)
	}
	items := client.NewCollection[struct{}](shared, api.DefaultCollection)
	return func(int) error {
		_, err := items.AddSignals(ctx, []client.Signal{{Item: itemID(skewed(c.items)), Type: "view", User: someUser()}})
		return err
	}, nil
}
