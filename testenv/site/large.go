package site

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/site/shop"
)

// LargePlan configures RunLarge.
type LargePlan struct {
	// Source is the root of the source tree from which the programs are built.
	Source string

	Items   int // the number of items, and of users; at least 2,000
	Members int // 1 or 3
	Memory  int // each member's memory limit in MiB, or 0 for the chart's default

	// Data is a saved data directory from a single-member cluster (see shop.Member) that contains package
	// shop's items. The run works on a copy, and generates the directory first if it does not exist. If Data
	// is empty, the generated data is discarded.
	Data string

	// Calm is how long traffic runs undisturbed before and after each chore.
	Calm time.Duration
}

// firstReads is the phase that sends one query of each kind to a freshly started member.
const firstReads = "first reads"

// large is the state of the large run.
type large struct {
	*site
	shop     shop.Shop
	balancer balancer
	tally    tally
}

// RunLarge starts a member with a large catalogue, and sends signals and reads at fixed rates while more
// members join, all members restart, and the catalogue is reimported. It prints its measurements. It fails if
// any read fails, a member exceeds its memory limit, or the final results differ from a brute-force scan.
func RunLarge(t testing.TB, plan LargePlan) {
	if plan.Items < 2000 || (plan.Members != 1 && plan.Members != 3) {
		t.Fatalf("the plan has %d items and %d members, and needs at least 2000 items and 1 or 3 members", plan.Items, plan.Members)
	}

	const itemsInBudget, idleConnections = 100_000, 64
	patience := testenv.Budget() * time.Duration(2+plan.Items/itemsInBudget)
	l := &large{
		site: newSite(t, Plan{Source: plan.Source, Items: plan.Items, Memory: plan.Memory, Clients: idleConnections, Patience: patience}),
		shop: shop.Shop{Items: plan.Items, Leaving: plan.Items / 100},
	}
	l.balancer.site = l.site
	l.balancer.phase = l.tally.phase
	t.Cleanup(l.balancer.probing.Wait)
	defer l.report() // Report even after a failure, to help explain it.

	l.setUp(plan.Data)
	sample := l.writeCatalogue()

	l.begin(firstReads)
	l.restartAlone()
	l.sendFirstReads()

	l.begin("followers")
	l.followLog()
	l.followChanges()

	l.duringTraffic(func() {
		calm := func() { l.must(client.Sleep(t.Context(), plan.Calm)) }

		l.begin("calm")
		calm()
		if plan.Members > 1 {
			l.begin("joins")
			l.grow(plan.Members)
			calm()
		}

		l.begin("restart")
		l.restart()
		calm()

		l.begin("import")
		l.ctl("import", "items", catalogueFile, "--collection", shop.Collection, "--yes", "--delete-missing", fmt.Sprint("--confirm=", l.shop.Leaving))
		l.awaitIndex()

		l.begin("afterwards")
		calm()
	})

	l.begin("checks")
	l.checkSample(sample)
	l.checkDigests()
	l.checkVerdict()
}

// begin starts the next phase of the run.
func (l *large) begin(phase string) {
	l.step = phase
	l.tally.begin(phase)
	l.t.Logf("%s %s", time.Now().Format(time.TimeOnly), phase)
}

// setUp starts the first member on a copy of the data, and adds the rest of the site.
func (l *large) setUp(kept string) {
	if kept == "" {
		kept = l.path("generated")
	}
	if _, err := os.Stat(kept); errors.Is(err, os.ErrNotExist) {
		l.begin("load")
		l.generate(kept)
	}

	l.begin("start")
	l.must(shop.Copy(l.t.Context(), l.program("tidald"), kept, l.path(shop.Member)))
	l.initCluster(shop.Member)
	l.createCredentials()
	l.balancer.add(l.members[0])
	l.startCluster()
	l.awaitIndex() // The loader was killed, so the member has to replay the tail of the log.
	l.checkSize()

	l.ctl("collections", "set", shop.Collection, "--signal", click+"=1", "--signal", "shown=seen")
	l.createSmallCollections()
	l.awaitIndex()
	l.awaitRest()
}

// checkSize fails early if the saved data's item count differs from the plan's.
func (l *large) checkSize() {
	for n, want := range map[int]int{l.shop.Items - 1: http.StatusOK, l.shop.Items: http.StatusNotFound} {
		read := request{method: http.MethodGet, path: shop.Path("/items/" + shop.ID(n)), token: l.operatorKey.secret}
		if status, err := l.sendTo(l.t.Context(), l.members[0], read); status != want {
			l.fatalf("the data is not that of %d items: item number %d has status %d: %v", l.shop.Items, n, status, err)
		}
	}
}

// awaitIndex waits until every member has indexed all items.
func (l *large) awaitIndex() {
	read := request{method: http.MethodGet, path: completeSearch, token: l.operatorKey.secret}
	for _, m := range l.members {
		l.until("the index of "+m.name, func(ctx context.Context) error {
			_, err := l.sendTo(ctx, m, read)
			if err != nil {
				_ = client.Sleep(ctx, time.Second) // These requests must not add to the load.
			}
			return err
		})
	}
}

// awaitRest waits for the first member to finish background work, such as migrating an older release's data.
func (l *large) awaitRest() {
	const window, idleShare = 2 * time.Second, 0.1
	used := func() float64 { return l.scrape(l.members[0])["process_cpu_seconds_total"] }

	l.until("the member to come to rest", func(ctx context.Context) error {
		before := used()
		if err := client.Sleep(ctx, window); err != nil {
			return err
		}
		if share := (used() - before) / window.Seconds(); share > idleShare {
			return fmt.Errorf("it uses %.2f cores", share)
		}
		return nil
	})
}

// followChanges starts a consumer that discards the changes, because a ledger of the large site would not fit into memory.
func (l *large) followChanges() {
	l.ctl("feeds", "create", changeFeed)
	l.follow(func(client.Batch) error { return nil })
}

func (l *large) grow(members int) {
	for len(l.members) < members {
		m := l.newMember(fmt.Sprint("n", len(l.members)+1))
		l.balancer.add(m)
		l.addMember(m)
	}
	l.ctl("wait", "--for=healthy")
	l.backend.Store(l.connect(l.backendKey, l.urls()...))
}

func (l *large) restart() {
	if len(l.members) == 1 {
		l.restartAlone()
		return
	}
	l.restartMembers()
}

// restartAlone restarts the only member, and waits until it gets traffic again.
func (l *large) restartAlone() {
	m := l.members[0]
	pid, _, err := l.process(m)
	l.must(err)
	l.must(syscall.Kill(pid, syscall.SIGTERM))

	l.until(m.name+" to be ready again", func(ctx context.Context) error {
		// A sole member accepts writes while it is still warming, so check /readyz as well.
		if !l.balancer.readySince(m, pid) || !l.balancer.probe(ctx, m, "/readyz") {
			return errors.New("its next process is not ready")
		}
		return nil
	})
}

const catalogueFile = "catalogue.ndjson"

// repriced reports whether the import changes item n's price.
func repriced(n int) bool { return n%20 == 0 }

// writeCatalogue writes the nightly import file, which reprices 5% of the items and replaces 1%. It returns
// sampleBrand's items, oldest first.
func (l *large) writeCatalogue() (sample []shop.Item) {
	file, err := os.Create(l.path(catalogueFile))
	l.must(err)

	out := bufio.NewWriter(file)
	for n := l.shop.Leaving; n < l.shop.Items+l.shop.Leaving; n++ {
		item := shop.ItemAt(n)
		if repriced(n) {
			item.Price++
		}
		if item.Brand == sampleBrand {
			sample = append(sample, item)
		}
		_, _ = fmt.Fprintf(out, "{%s}\n", item.Fields()) // Flush returns the error.
	}
	l.must(errors.Join(out.Flush(), file.Close()))
	return sample
}

// sampleBrand is a brand that matches about one item in 700.
const sampleBrand = "b100"

// checkSample compares a filter, a range, a sort and a facet on each member with a scan of the imported catalogue.
func (l *large) checkSample(sample []shop.Item) {
	const pageSize = 1000
	// The limit lies halfway between two prices, so rounding to cents moves no item across it.
	const maxPrice = 30.005

	var newestFirst []string
	stocked := map[string]int{}
	for _, item := range slices.Backward(sample) {
		if item.Price < maxPrice {
			newestFirst = append(newestFirst, item.ID)
			stocked[fmt.Sprint(item.Stocked)]++
		}
	}
	want := newestFirst[:min(len(newestFirst), pageSize)]

	filter := fmt.Sprintf("brand:%s,price:..%v", sampleBrand, maxPrice)
	query := api.SearchRequest{Filter: filter, Sort: "added:desc", Facets: []string{"stocked"}, Limit: new(uint64(pageSize))}
	for _, m := range l.members {
		page := searchWhenIndexed[struct{}](l.site, m, shop.Collection, query)

		var found []string
		for _, result := range page.Results {
			found = append(found, result.ID)
		}

		counted := page.Facets["stocked"]
		if !slices.Equal(found, want) || !maps.Equal(counted, stocked) {
			l.fatalf("the filter %s on %s finds %v with the facet %v, and a scan %v with %v", filter, m.name, found, counted, want, stocked)
		}
	}
}

// duringTraffic runs the chores while reads and signals arrive at their rates.
func (l *large) duringTraffic(chores func()) {
	ctx, stop := context.WithCancel(l.t.Context())
	var requests sync.WaitGroup
	defer requests.Wait()
	defer stop()

	requests.Go(func() { l.arrive(ctx, &requests, readEvery, largeReads()) })
	requests.Go(func() { l.arrive(ctx, &requests, signalEvery, largeSignals()) })
	chores()
}
