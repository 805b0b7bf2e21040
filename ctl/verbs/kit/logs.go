package kit

import (
	"context"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
)

// ReadLogs returns the lines logged since r last read them, oldest first, and the members whose logs could
// not be read.
func ReadLogs(ctx context.Context, c *client.Client, places []client.Place, r *traffic.Reader) (lines []traffic.Line, failed []client.MemberLogs) {
	for _, m := range c.LogsAt(ctx, places, r.After) {
		if m.Err != nil {
			failed = append(failed, m)
		} else {
			lines = append(lines, r.Advance(m.Member, m.Logs)...)
		}
	}
	traffic.OldestFirst(lines)
	return lines, failed
}
