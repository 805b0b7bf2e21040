package load

import (
	"cmp"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// requestTimeout bounds a request to an endpoint that has stopped responding.
const requestTimeout = 30 * time.Second

// retrier returns the Retrier for the requests of a job. A request that has found its source moved is retried too: the caller reads
// the position again first.
func (job Job) retrier() *client.Retrier {
	return &client.Retrier{Patience: cmp.Or(job.Patience, DefaultPatience), Also: moved}
}

// moved reports that the source is not where the request expected it.
func moved(err error) bool { return client.HasCode(err, api.CodeSourceMoved) }

// unsupported reports that the cluster has a member that cannot store positions.
func unsupported(err error) bool {
	return client.HasCode(err, api.CodeNoRoute, api.CodeCapabilityMissing)
}
