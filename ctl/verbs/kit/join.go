package kit

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// StallTimeout is the default for how long a command watches a join that makes no progress.
const StallTimeout = 5 * time.Minute

// Join joins a running member on another host to its cluster, and shows the progress until it has its role. It
// succeeds if the member has already joined. The caller must have asked for confirmation.
type Join func(context.Context, *Factory, JoinRequest) (Joined, error)

// JoinRequest holds the member that joins, and the flags of "tidalctl join".
type JoinRequest struct {
	Member bundle.Member
	Seeds  []string

	NonVoter   bool
	HoldShards bool
	Rejoin     bool
	// Stall defaults to StallTimeout.
	Stall time.Duration
}

// Joined is a member that has joined.
type Joined struct {
	Name string `json:"name"`
	ID   string `json:"id"`
	Role string `json:"role"`
}

// Command returns the command line that starts or resumes the join.
func (r JoinRequest) Command() string {
	host := r.Member.Host()
	if short, _ := bundle.ParseMember(host); short.Name != r.Member.Name || short.Spec() != r.Member.Spec() {
		host = r.Member.Name + "=" + r.Member.Spec()
	}

	line := "tidalctl members add " + words.Quote(host)
	if r.NonVoter {
		line += " --non-voter"
	}
	if r.HoldShards {
		line += " --hold-shards"
	}
	if r.Rejoin {
		line += " --rejoin"
	}
	return line
}
