package console

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/requests"
)

// keptRequestLines bounds the log lines about requests that the console keeps.
const keptRequestLines = 4096

// requestsPoller fetches the contents of the Requests tab. It caches request log lines, so that each poll
// reads only new ones.
type requestsPoller struct {
	mu     sync.Mutex
	reader traffic.Reader
	lines  []traffic.Line // oldest first
	// denied is set once the key has been refused access to the logs. Retrying would add failed requests to
	// the table.
	denied error
}

func (p *requestsPoller) fetch(ctx context.Context, c *client.Client, q viewmodel.Query) (requests.Report, error) {
	places, err := c.Places(ctx)
	if err != nil {
		return requests.Report{}, err
	}
	var members []traffic.Member
	var responded []client.Place
	var silent []string
	for i, m := range c.RequestsAt(ctx, places, requests.Seconds(q)) {
		if m.Err != nil {
			silent = append(silent, withReason(m))
			err = fmt.Errorf("%s: %w", m.Member, m.Err)
			continue
		}
		members, responded = append(members, traffic.Member{Name: m.Member, Requests: m.Requests}), append(responded, places[i])
	}
	if len(members) == 0 {
		return requests.Report{}, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.denied != nil {
		responded = nil
	}
	lines, failed := kit.ReadLogs(ctx, c, responded, &p.reader)
	p.lines = append(p.lines, slices.DeleteFunc(lines, func(l traffic.Line) bool { return l.RequestID() == "" })...)
	p.lines = p.lines[max(len(p.lines)-keptRequestLines, 0):]
	report := requests.NewReport(q, members, p.lines)
	report.Silent = silent
	if p.denied != nil {
		report.LogError = p.denied.Error()
	}
	for _, m := range failed {
		report.LogError = m.Err.Error()
		if client.HasCode(m.Err, api.CodeNotAllowed) {
			p.denied = m.Err
		}
	}
	return report, nil
}

// withReason names a member whose requests were not read, and says briefly why.
func withReason(m client.MemberRequests) string {
	reason := "no address"
	if tried := failures(m.Err); len(tried) > 0 {
		reason = tried[0].Code
	}

	if reason == string(reach.Refused) { // The code alone could be taken for a refused key.
		reason = "not listening"
	}
	return m.Member + " (" + reason + ")"
}
