package ssh

import (
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/waits"
)

// rateLimitWindow is slightly longer than the 30 seconds over which "ufw limit" counts connections. Refused ones
// count too, so retrying earlier would only extend the block.
const rateLimitWindow = 31 * time.Second

// reconnectDelay returns how long to wait before logging in again after a failure in which no command ran. ok is
// false if another attempt is not worth it. failures counts the host's failed logins in a row, including this one.
//
// A host that has never responded gets only one quick retry, so that a dead one does not hold up a revocation.
func reconnectDelay(result Result, failures int, hasLoggedIn bool) (delay time.Duration, ok bool) {
	// sshd drops connections while too many are logging in, and a shared connection can break between commands.
	isTransient := containsAny(result.Stderr,
		"Connection refused", "Connection reset", "Connection closed", "Broken pipe", "kex_exchange_identification", "mux_client_")

	switch {
	case result.Exit != sshFailed || !isTransient:
		return 0, false
	case failures == 1:
		return time.Second, true
	case failures == 2 && hasLoggedIn:
		return rateLimitWindow, true
	}
	return 0, false
}

func (h *hostState) countLogin(succeeded bool) {
	if !succeeded {
		h.failedLogins++
		return
	}
	h.hasLoggedIn = true
	h.failedLogins = 0
}

// pause waits before the next login to c's host.
func pause(ctx context.Context, c call, delay time.Duration) error {
	end := waits.Begin(ctx, fmt.Sprintf("%s's host to accept another SSH connection, for %s", c.member.Name, delay))
	defer end()

	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	return context.Cause(ctx)
}
