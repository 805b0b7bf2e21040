package console

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/tui"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
	"github.com/tidaldb/tidal/tui/viewmodel/data"
	"github.com/tidaldb/tidal/tui/viewmodel/operations"
)

// pollTimeout bounds one poll of a tab.
const pollTimeout = 20 * time.Second

// storeFresh is how long a backup store listing is cached. Object stores charge for each listing.
const storeFresh = 50 * time.Second

// tabPoller fetches the data that top's tabs need in addition to the status.
type tabPoller struct {
	f      *kit.Factory
	client *client.Client

	feeds    feedsPoller
	data     dataPoller
	requests requestsPoller
	// storeRead is a semaphore that is held while reading the backup store, so that hung reads do not pile
	// up.
	storeRead  chan struct{}
	stored     checks.BackupsReport // result of the last read; guarded by storeRead
	storedFrom time.Time            // when that read began
}

func newTabPoller(f *kit.Factory, c *client.Client) *tabPoller {
	return &tabPoller{f: f, client: c, storeRead: make(chan struct{}, 1)}
}

// Poll fetches the data for a tab's query.
func (p *tabPoller) Poll(ctx context.Context, q viewmodel.Query) viewmodel.Report {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	data, err := p.fetch(ctx, q)
	if err != nil {
		return viewmodel.Report{Query: q, At: time.Now(), Error: err.Error()}
	}
	return viewmodel.Report{Query: q, At: time.Now(), Data: data}
}

func (p *tabPoller) fetch(ctx context.Context, q viewmodel.Query) (any, error) {
	switch q.Tab {
	case "feeds":
		return p.feeds.fetch(ctx, p.client, q)
	case "data":
		return p.data.fetch(ctx, p.client, data.QueryOf(q))
	case "requests":
		return p.requests.fetch(ctx, p.client, q)
	case "operations":
		return p.operations(ctx)
	case "checks":
		return p.backups(ctx), nil
	}
	return nil, fmt.Errorf("unknown tab %q", q.Tab)
}

// shownOperations limits the operations in each report, because the console keeps five minutes of reports.
const shownOperations = 50

func (p *tabPoller) operations(ctx context.Context) (operations.Report, error) {
	all, silent, err := p.client.Operations(ctx)
	all = slices.DeleteFunc(all, func(op api.Operation) bool { return op.DryRun })
	n := min(len(all), shownOperations)
	return operations.Report{
		Operations: slices.Clone(all[:n]), Older: len(all) - n,
		Silent: kit.NamesOf(silent, func(a client.Attempt) string { return a.Endpoint }),
	}, err
}

// backups lists the context's backup store. Errors are returned inside the report, because the other findings
// remain valid.
func (p *tabPoller) backups(ctx context.Context) checks.BackupsReport {
	place := p.f.Selection().Backups()
	if place == "" {
		return checks.BackupsReport{}
	}
	late := checks.BackupsReport{Store: place, Error: fmt.Sprintf("%s has not responded for %s", place, pollTimeout)}
	select {
	case p.storeRead <- struct{}{}:
	case <-ctx.Done():
		return late
	}
	read := make(chan checks.BackupsReport, 1)
	go func() { // This exits after pollTimeout, unless it is blocked on a dead network mount.
		defer func() { <-p.storeRead }()
		if p.stored.Store != place || time.Since(p.stored.ReadAt) >= storeFresh || p.storedFrom.Before(tui.NotBefore(ctx)) {
			// Switching tabs cancels the poll. Let the read continue, so that the next poll can use its
			// result.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pollTimeout)
			defer cancel()
			p.storedFrom = time.Now()
			p.stored = stores.Report(ctx, place)
		}
		read <- p.stored
	}()
	select {
	case report := <-read:
		return report
	case <-ctx.Done():
		return late
	}
}

// drillPlans returns the built-in drills with the steps that they would take on a cluster.
func drillPlans(s api.Status) []operations.DrillPlan {
	args := runbooks.Args{Restart: func(api.Region) string { return "the --exec command" }}
	var plans []operations.DrillPlan
	for _, d := range runbooks.Drills() {
		plan := operations.DrillPlan{Name: d.Name, Goal: d.Goal}
		steps, err := d.Plan(s, args)
		if err != nil {
			plan.Refusal, steps = err.Error(), nil
		}
		for _, step := range steps {
			plan.Steps = append(plan.Steps, operations.PlannedStep{Name: step.Name, Command: step.Command})
		}
		plans = append(plans, plan)
	}
	return plans
}
