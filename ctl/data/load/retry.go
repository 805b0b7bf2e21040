package load

import (
	"cmp"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// requestTimeout bounds a request to an endpoint that has stopped responding.
const requestTimeout = 30 * time.Second

// retrier returns the Retrier for the job's requests. It also retries if the source has moved, so each
// attempt must reread the position.
func (job Job) retrier() *client.Retrier {
	return &client.Retrier{Patience: cmp.Or(job.Patience, DefaultPatience), Also: moved}
}

// moved reports whether err means that the source is not at the position that the request expected.
func moved(err error) bool { return client.HasCode(err, api.CodeSourceMoved) }
