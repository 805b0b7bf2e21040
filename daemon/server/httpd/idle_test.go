package httpd

import (
	"context"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// cancellingConn cancels its request before a failed read returns, as net/http does at times.
type cancellingConn struct {
	http.ResponseWriter
	body *streamBody
}

func (*cancellingConn) SetReadDeadline(time.Time) error { return nil }

func (c *cancellingConn) Read([]byte) (int, error) {
	c.body.interrupt(context.Canceled)
	return 0, os.ErrDeadlineExceeded
}

func TestIngest_IsIdleAlthoughTheRequestIsCancelledFirst(t *testing.T) {
	t.Parallel()
	for limit, idle := range map[time.Duration]bool{0: true, time.Hour: false} {
		c := &cancellingConn{}
		c.body = newStreamBody(c, http.NewResponseController(c), limit)
		if _, err := c.body.Read(nil); (api.ProblemOf(err).Code == api.CodeIdle) != idle {
			t.Errorf("with a limit of %s: %v", limit, err)
		}
	}
}
