package repair

import (
	"context"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/recovery"
	"github.com/tidaldb/tidal/daemon/api"
)

// loneQueues returns the undelivered ack=local writes that only a running member that p gives up has.
func loneQueues(ctx context.Context, c *client.Client, p api.RecoverPlan, running []api.LocalStatus) []recovery.Queue {
	queues := recovery.LoneQueues(p, running)
	if len(queues) == 0 {
		return nil
	}

	status, _, _ := c.Status(ctx) // Without it, every queued write counts as undelivered.
	return recovery.Undelivered(queues, status)
}

// discardQueues returns p with the loss of queues stated, or a refusal unless override accepts that loss.
func discardQueues(p api.RecoverPlan, queues []recovery.Queue, override []string) (api.RecoverPlan, error) {
	var details, rescues []string
	for _, q := range queues {
		writes := words.Plural(q.Writes, "queued ack=local write")
		details = append(details, "the plan gives up "+q.Member+", which has the only copy of "+writes)
		rescues = append(rescues, "tidalctl reconcile "+q.Member+" --with "+p.Survivor.Name)
		p.MayLose = append(slices.Clip(p.MayLose), "The "+writes+" that only "+q.Member+" has.")
	}
	if len(queues) == 0 || slices.Contains(override, api.CheckLastCopy) {
		return p, nil
	}

	return p, &cmderr.RefusedError{
		Code: api.CheckLastCopy,
		Detail: strings.Join(details, "; ") + ". Do not stop that member until you have copied its queue to the survivor, and then make a new plan. " +
			"To recover without those writes, pass --override=" + api.CheckLastCopy,
		Try: rescues,
	}
}
