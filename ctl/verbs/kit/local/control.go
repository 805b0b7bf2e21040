package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// EnvControl is the environment variable that passes the Cluster's control socket to the commands in a local
// drill.
const EnvControl = "TIDALCTL_DRILL_SOCKET"

const (
	// maxSocketPath is the Unix socket path limit on macOS, the lowest among the supported systems.
	maxSocketPath   = 103
	maxRequestBytes = 64 << 10
	requestWithin   = 5 * time.Second
)

// Request asks the process that owns a Cluster to perform an Action.
type Request struct {
	Action  Action   `json:"action"`
	Members []string `json:"members"`
	All     bool     `json:"all"`     // apply to all members
	DryRun  bool     `json:"dry_run"` // change nothing

	// For is the duration of a timed fault (faults.Sickness), at most MaxFault.
	For time.Duration `json:"for"`
	// ID selects the faults to heal, or all of them if it is empty. Heal does nothing unless one of Endpoints
	// belongs to this cluster.
	ID        string   `json:"id"`
	Endpoints []string `json:"endpoints"`
}

// Result is what a Request has changed, or would change.
type Result struct {
	Members []string    `json:"members"`
	Faults  []api.Fault `json:"faults"` // timed faults that were injected or healed
}

type response struct {
	Result
	Refused  *cmderr.RefusedError  `json:"refused"`
	NotFound *cmderr.NotFoundError `json:"not_found"`
	Error    string                `json:"error"`
}

// Serve listens on a Unix socket for requests from Send until Stop is called, and returns the socket's path.
// The socket is in a directory that only the current user can access. Each connection carries one JSON
// request and one JSON response.
func (c *Cluster) Serve() (string, error) {
	path, remove := filepath.Join(c.scratch.dir, "control"), func() {}
	if len(path) > maxSocketPath {
		short, err := newScratch("/tmp", "tidal-drill-")
		if err != nil {
			return "", err
		}
		path, remove = filepath.Join(short.dir, "control"), short.remove
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		remove()
		return "", err
	}
	c.helpers.Go(func() {
		defer remove()
		for { // Faults happen one at a time anyway.
			conn, err := l.Accept()
			if err != nil {
				return
			}
			c.respond(conn)
		}
	})
	context.AfterFunc(c.life, func() { _ = l.Close() })
	return path, nil
}

func (c *Cluster) respond(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	var req Request
	_ = conn.SetReadDeadline(time.Now().Add(requestWithin))
	if json.NewDecoder(io.LimitReader(conn, maxRequestBytes)).Decode(&req) != nil {
		return
	}

	done, err := c.carryOut(req)
	if len(done.Faults) > 0 && !req.DryRun {
		beat.Sleep(c.life, api.ThrottleRefresh) // The next command may rely on the effect.
	}

	res := response{Result: done}
	if err != nil {
		res.NotFound, _ = errors.AsType[*cmderr.NotFoundError](err)
		res.Refused, _ = errors.AsType[*cmderr.RefusedError](err)
		res.Error = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(res) // The client may have disconnected.
}

func (c *Cluster) carryOut(req Request) (Result, error) {
	if req.Action == Heal {
		// A drill step may be targeting a different cluster.
		if !slices.ContainsFunc(c.Endpoints(), func(url string) bool { return slices.Contains(req.Endpoints, url) }) {
			return Result{}, nil
		}
		healed, err := c.heal(req.ID, req.DryRun)
		return Result{Faults: healed}, err
	}

	if req.All {
		for _, m := range c.Members() {
			req.Members = append(req.Members, m.Name)
		}
	}
	c.mu.Lock()
	members, err := c.named(req.Members)
	res := Result{Members: []string{}}
	for _, m := range members {
		if m.changesWith(req.Action) {
			res.Members = append(res.Members, m.Name)
		}
	}
	c.mu.Unlock()
	if err != nil {
		return res, err
	}

	if fault, sick := req.Action.Sickness(); sick {
		res.Faults, err = c.sicken(fault, req.Members, req.For, req.DryRun)
	} else if !req.DryRun {
		err = c.Do(c.life, req.Action, req.Members...)
	}
	return res, err
}

// ErrNoDrill is returned when no local drill is listening on the socket.
var ErrNoDrill = errors.New("no local drill is running")

// Send sends req to the Cluster listening on socket and waits for the result. It returns ErrNoDrill if
// nothing is listening, a *cmderr.NotFoundError for an unknown member, and a *cmderr.RefusedError if drills are
// disabled.
func Send(ctx context.Context, socket string, req Request) (Result, error) {
	if socket == "" {
		return Result{}, ErrNoDrill
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return Result{}, fmt.Errorf("%w: %w", ErrNoDrill, err)
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	var res response
	err = json.NewEncoder(conn).Encode(req)
	if err == nil {
		err = json.NewDecoder(conn).Decode(&res)
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return Result{}, context.Cause(ctx)
	case err != nil:
		return Result{}, fmt.Errorf("the drill did not respond: %w", err)
	case res.NotFound != nil:
		return Result{}, res.NotFound
	case res.Refused != nil:
		return Result{}, res.Refused
	case res.Error != "":
		return Result{}, errors.New(res.Error)
	}
	return res.Result, nil
}
