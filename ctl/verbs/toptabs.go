package verbs

import (
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// pollTimeout bounds one poll of a tab.
const pollTimeout = 20 * time.Second

// tabPoller fetches what the tabs of top show beyond the status.
type tabPoller struct {
	f      *ctl.Factory
	client *client.Client

	feeds feedsPoller
	data  dataPoller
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
		return p.data.fetch(ctx, p.client, viewmodel.DataQueryOf(q))
	}
	return nil, fmt.Errorf("unknown tab %q", q.Tab)
}
