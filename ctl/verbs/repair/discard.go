package repair

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// clearSummary says what "quarantine clear" removes from the named member. s is nil if no member responded.
func clearSummary(s *api.Status, name string) []string {
	lines := []string{"The old data that " + name + " has kept will be removed permanently."}
	if s == nil {
		return lines
	}

	for _, r := range s.Regions {
		for _, k := range r.Kept {
			if r.Name == name && k.Reason == api.KeptByRestore {
				lines = append(lines, "That includes "+k.Name+", which a restore has left. It may be the only copy of writes after the restore's target.")
			}
		}
	}
	return lines
}

// discardRemaining logs in to a member's host to remove the directories that the member could not, and returns the
// combined result.
func discardRemaining(ctx context.Context, f *kit.Factory, c *client.Client, r api.Cleared) (api.Cleared, error) {
	d, err := f.Dirs().Open("")
	if err != nil {
		return r, err
	}
	m, isListed := d.Member(r.Region)
	if !isListed {
		return r, fmt.Errorf("the cluster directory does not list %s", r.Region)
	}
	hosts, err := f.Hosts().Runner(d)
	if err != nil {
		return r, err
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return r, err
	}

	request := restoration.Request{Member: m.Name, ClusterID: s.ClusterID}
	if _, err := restoration.Over(hosts).Do(ctx, m, restoration.Discard, request); err != nil {
		return r, err
	}

	// Only the member can confirm that the directories are gone, because the login may lead to another host.
	after, _, err := c.ClearKept(ctx, api.ClearRequest{Region: r.Region, OperationID: client.NewOperationID()})
	if err != nil {
		return r, err
	}
	if len(after.Remaining) > 0 {
		return r, errors.New("the member still reports them")
	}

	for _, k := range r.Remaining {
		r.Kept = append(r.Kept, k)
		r.Bytes += k.Bytes
	}
	r.Remaining = nil
	r.OK = true
	return r, nil
}

// remainingError returns the error for the directories that neither the member nor a login to its host could remove.
func remainingError(r api.Cleared, cause error) error {
	if len(r.Remaining) == 0 {
		return nil
	}
	if cause == nil {
		cause = errors.New("the member's response was delayed, so its host was not contacted")
	}

	var paths []string
	for _, k := range r.Remaining {
		path, isPattern := strings.CutSuffix(k.Name, "*")
		path = words.Quote(path)
		if isPattern {
			path += "*"
		}
		paths = append(paths, path)
	}
	return &ctl.ActionError{
		What: "the directories that a restore has left on " + r.Region + " were not removed", Err: cause, Exit: exitcode.Partial,
		State: "the member is not allowed to remove them, so that needs root on its host",
		Try:   []string{"rm -r " + strings.Join(paths, " ") + "  # as root on the host of " + r.Region},
	}
}
