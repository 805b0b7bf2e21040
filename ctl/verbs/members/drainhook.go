package members

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// outageGrace is how long a shutdown hook keeps waiting if the cluster or its own member accepts no writes. It
	// outlasts an election, and a member that misses a few heartbeats.
	outageGrace = 10 * time.Second

	// lookupTimeout keeps a slow name server from delaying the polls of a drain.
	lookupTimeout = time.Second
)

// shutdownHook holds the options of a drain that runs just before its member is stopped, such as in a preStop hook on
// Kubernetes. The member stops whatever the result is, so the drain only waits while the delay keeps writes available.
type shutdownHook struct {
	isEnabled  bool
	ifResolves string
	lookup     func(context.Context, string) ([]string, error)

	futileSince time.Time // zero while waiting keeps writes available
}

// member returns the name of the member to drain. A hook defaults to the host name, because Kubernetes does not expand
// variables in a hook's command, and the image has no shell.
func (h *shutdownHook) member(args []string) (string, error) {
	switch {
	case h.ifResolves != "" && !h.isEnabled:
		return "", kit.BadArgument("--if-resolves requires --on-shutdown")
	case len(args) > 0:
		return args[0], nil
	}

	return os.Hostname()
}

// reasonToGiveUp returns an error if there is no point in waiting any longer. now describes the cluster while the named member
// is still running, and isNeeded says whether a check forbids stopping it.
func (h *shutdownHook) reasonToGiveUp(ctx context.Context, name string, now api.Outlook, isNeeded bool) error {
	if !h.isEnabled {
		return nil
	}

	// In both cases, the restart may be the cure. The hook talks to its own member, which cannot record a drain if it is broken.
	futile := ""
	switch {
	case len(now.Writers) == 0:
		futile = "the cluster already accepts no writes"
	case !isNeeded && !slices.Contains(now.Writers, name):
		futile = name + " already accepts no writes, and the cluster can spare it"
	}

	switch {
	case futile == "":
		h.futileSince = time.Time{}
	case h.futileSince.IsZero():
		h.futileSince = time.Now()
	case time.Since(h.futileSince) >= outageGrace:
		return &cmderr.RefusedError{Code: api.CheckQuorum, Detail: futile, Try: []string{"tidalctl status"}}
	}

	if h.isUninstalled(ctx) {
		return &cmderr.RefusedError{Code: api.CheckQuorum, Detail: h.ifResolves + " no longer exists, so the other members are not coming back"}
	}
	return nil
}

// isUninstalled reports whether the name server says that the --if-resolves name does not exist. Other DNS errors do not
// count, because the node drain that evicts a member may have evicted the name server too.
func (h *shutdownHook) isUninstalled(ctx context.Context) bool {
	if h.ifResolves == "" {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	_, err := h.lookup(ctx, h.ifResolves)
	return isNoSuchHost(err)
}
