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

// storeFresh is how long a read of the backup store answers the polls. A bucket charges for each listing.
const storeFresh = 50 * time.Second

// tabPoller fetches what the tabs of top show beyond the status.
type tabPoller struct {
	f      *kit.Factory
	client *client.Client

	feeds    feedsPoller
	data     dataPoller
	requests requestsPoller
	// storeRead has an element while the store of the backups is being read, so that reads that hang do not pile up.
	storeRead  chan struct{}
	stored     checks.BackupsReport // the last read; it belongs to the sender of that element
	storedFrom time.Time            // when that read began
}

func newTabPoller(f *kit.Factory, c *client.Client) *tabPoller {
	return &tabPoller{f: f, client: c, storeRead: make(chan struct{}, 1)}
}

// Poll answers the query of a tab.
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

// shownOperations bounds the operations of a report, of which the screen keeps five minutes.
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

// backups lists the store of the context. An error is part of the report, because the findings are valid without it.
func (p *tabPoller) backups(ctx context.Context) checks.BackupsReport {
	place := p.f.Backups()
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
	go func() { // It ends after pollTimeout or, if the server of a mounted directory is gone, with the process.
		defer func() { <-p.storeRead }()
		if p.stored.Store != place || time.Since(p.stored.ReadAt) >= storeFresh || p.storedFrom.Before(tui.NotBefore(ctx)) {
			// A change of the tab cancels the poll. The read continues, so that the next poll need not begin another.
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
