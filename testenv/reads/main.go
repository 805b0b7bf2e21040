// Command reads compares the CPU time of searches and feeds on a single Tidal member with Meilisearch and
// with PostgreSQL and pgvector. The servers run locally on loopback and take turns serving the same requests.
// Only ratios within a run are meaningful.
//
//	go run ./testenv/reads -peers DIRECTORY
//	go run ./testenv/reads -items 1000000 -smaller 100000
//	go run ./testenv/reads -items 1000000 -reuse DIRECTORY
//	go run ./testenv/reads -smaller 100000 -before EARLIER_TIDALD
//	go run ./testenv/reads -items 3000000 -data DIRECTORY -smaller 300000 -smaller-data DIRECTORY -memory 2048
//
// The last form loads no data. It measures each of the large site's query types on copies of data directories
// saved by testenv/site.
//
// It needs Linux, where one process can read another's CPU clock. If the engine to compare with (the peer) is
// not installed, its rows show only Tidal's time.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

type options struct {
	items, smaller, signals, rounds, rate int
	turn                                  time.Duration
	rows                                  []row
	tidald, before, peers, pprofs         string

	kept, smallerKept string // data directories
	memory            int    // MiB
	reuse             string // a directory for the servers
	warm              bool
}

func main() {
	if address := os.Getenv(bareAddressVariable); address != "" {
		log.Fatal(runBareHandler(address))
	}

	var o options
	flag.IntVar(&o.items, "items", 100_000, "number of items, at least 1,000")
	flag.IntVar(&o.smaller, "smaller", 0, "compare with a Tidal that has this many items, instead of the peers")
	flag.IntVar(&o.signals, "signals", 2, "signals for each item that are loaded first")
	flag.IntVar(&o.rounds, "rounds", 5, "how often each server is measured for each row")
	flag.IntVar(&o.rate, "rate", 50, "signals per second that are written to Tidal while it is measured, 0 to 10,000")
	flag.DurationVar(&o.turn, "for", 500*time.Millisecond, "duration of each measurement")
	flag.StringVar(&o.tidald, "tidald", "", "the tidald to measure (default: built from the current directory)")
	flag.StringVar(&o.before, "before", "", "an earlier tidald, with which personalized feeds are compared; with -smaller, every row")
	flag.StringVar(&o.peers, "peers", "", "directory with meilisearch, initdb and postgres (default: PATH)")
	flag.StringVar(&o.pprofs, "profiles", "", "directory for a processor profile of Tidal for each row")
	flag.StringVar(&o.kept, "data", "", "a data directory of the large site with -items items, which is measured instead of a generated catalogue")
	flag.StringVar(&o.smallerKept, "smaller-data", "", "with -data, the same for -smaller")
	flag.IntVar(&o.memory, "memory", 0, "the MiB of a container, for which each Tidal gets the GOMEMLIMIT of the chart (default: no limit)")
	flag.StringVar(&o.reuse, "reuse", "", "a directory in which Tidal and Meilisearch keep their data, so that the next run need not load it")
	flag.BoolVar(&o.warm, "warm", false, "send all of a row's requests once before measuring it (default: measure shortly after a restart)")
	names := flag.String("rows", "", "rows, separated by commas (default: all): "+rowNames()+"; with -data, the reads of testenv/site/shop")
	flag.Parse()
	log.SetFlags(log.Ltime)
	var err error
	if o.kept != "" {
		o.rows, err = shopRows(*names)
	} else {
		o.rows, err = selectRows(*names)
	}
	if err == nil {
		err = run(o)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func (o options) check() error {
	switch {
	case runtime.GOOS != "linux":
		return errors.New("the processor time of other processes can be read only on Linux")
	case o.items < 1000:
		return fmt.Errorf("-items is %d, and must be at least 1000", o.items)
	case o.smaller != 0 && (o.smaller < 1000 || o.smaller > o.items):
		return fmt.Errorf("-smaller is %d, and must be from 1000 to %d", o.smaller, o.items)
	case (o.smallerKept != "") != (o.kept != "" && o.smaller != 0):
		return errors.New("-smaller-data goes with -data and -smaller, and they need it")
	case o.reuse != "" && o.kept != "":
		return errors.New("-reuse is for a generated catalogue, and -data has none")
	case o.rate < 0 || o.rate > 10_000:
		return fmt.Errorf("-rate is %d, and must be from 0 to 10000", o.rate)
	case o.signals < 1 || o.rounds < 1 || o.turn <= 0:
		return fmt.Errorf("-signals, -rounds and -for are %d, %d and %v, and must be positive", o.signals, o.rounds, o.turn)
	}
	return nil
}

func (o options) catalogue(items int, kept string) *catalogue {
	if kept != "" {
		return keptShop(kept, items)
	}
	return generate(items, o.signals*items)
}

func (o options) newTidal() *tidal {
	t := &tidal{}
	if o.memory > 0 {
		t.env = []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", o.memory*9/10)}
	}
	return t
}

func run(o options) error {
	if err := o.check(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o.tidald == "" {
		dir, err := os.MkdirTemp("", "reads-")
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		o.tidald = filepath.Join(dir, "tidald")
		if out, err := exec.CommandContext(ctx, "go", "build", "-o", o.tidald, "github.com/tidaldb/tidal/cmd/tidald").CombinedOutput(); err != nil {
			return fmt.Errorf("build tidald: %w: %s", err, out)
		}
	}
	b := &bench{options: o, data: o.catalogue(o.items, o.kept)}
	if o.smaller > 0 {
		b.small = &bench{options: o, data: o.catalogue(o.smaller, o.smallerKept), tidal: o.newTidal()}
		b.small.items = o.smaller
	}
	defer b.stop()
	if err := b.load(ctx); err != nil {
		return err
	}
	fmt.Printf("\n| %d items | Tidal | peer | its time | ratio | results: Tidal, peer | Tidal's memory |\n|---|--:|---|--:|--:|---|--:|\n", o.items)
	var failures []error
	for _, r := range o.rows {
		line, err := b.measure(ctx, r)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			failures, line = append(failures, fmt.Errorf("%s: %w", r.name, err)), "failed | | | |"
		}
		resident, err := b.tidal.resident()
		failures = append(failures, err)
		fmt.Printf("| %s | %s | %d MB |\n", r.name, line, resident/1e6)
	}
	return errors.Join(failures...)
}

// bench holds the servers for a benchmark run. A peer is nil if it is not installed or no row needs it.
type bench struct {
	options
	data          *catalogue
	tidal, former *tidal
	meili         *meilisearch
	postgres      *postgres
	bare          *bareHandler
	freshVectors  int    // the number of query vectors that have been used
	small         *bench // with -smaller, the only peer
}

// load starts the servers and loads their data concurrently.
func (b *bench) load(ctx context.Context) error {
	needs := func(peer string) bool {
		return b.small == nil && slices.ContainsFunc(b.rows, func(r row) bool { return r.peer == peer })
	}
	group, ctx := errgroup.WithContext(ctx)
	start := func(name, program string, load func(context.Context, string, *catalogue) error) {
		group.Go(func() error {
			began := time.Now()
			if err := load(ctx, program, b.data); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			log.Printf("%s was loaded in %v", name, time.Since(began).Round(time.Second))
			return nil
		})
	}
	reuse := func(p *process, name string) {
		if b.reuse != "" {
			p.keepIn(filepath.Join(b.reuse, fmt.Sprintf("%s-%d-%d-categories", name, b.items, b.signals)))
		}
	}

	b.tidal = b.newTidal()
	reuse(&b.tidal.process, "tidal")
	start("Tidal", b.tidald, b.tidal.load)
	if b.small != nil {
		start(peerSmaller, cmp.Or(b.before, b.tidald), func(ctx context.Context, program string, _ *catalogue) error {
			return b.small.tidal.load(ctx, program, b.small.data)
		})
	}
	if needs(peerFormer) && b.before != "" {
		b.former = b.newTidal()
		reuse(&b.former.process, "former")
		start(peerFormer, b.before, b.former.load)
	}
	if needs(peerMeilisearch) {
		if program, ok := b.find("meilisearch"); ok {
			b.meili = &meilisearch{}
			reuse(&b.meili.process, "meilisearch")
			start(peerMeilisearch, program, b.meili.load)
		}
	}
	if needs(peerPostgres) || needs(peerPgvector) {
		if program, ok := b.find("postgres"); ok {
			b.postgres = &postgres{}
			start(peerPostgres, program, b.postgres.load)
		}
	}
	return group.Wait()
}

// find returns the path to a peer's binary. If there is none, it logs the reason and returns false.
func (b *bench) find(program string) (path string, ok bool) {
	if b.peers != "" {
		program = b.peers + string(filepath.Separator) + program
	}
	path, err := exec.LookPath(program)
	if err != nil {
		log.Printf("skipped: %v", err)
	}
	return path, err == nil
}

func (b *bench) stop() {
	for _, t := range []*tidal{b.tidal, b.former} {
		if t != nil {
			t.stop()
		}
	}
	if b.small != nil {
		b.small.stop()
	}
	if b.meili != nil {
		b.meili.stop()
	}
	if b.postgres != nil {
		b.postgres.stop()
	}
	if b.bare != nil {
		b.bare.stop()
	}
}
