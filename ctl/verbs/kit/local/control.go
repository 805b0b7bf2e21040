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

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/beat"
)

// EnvControl is the variable in which the commands of a local drill find the socket of its Cluster.
const EnvControl = "TIDALCTL_DRILL_SOCKET"

const (
	// maxSocketPath is the shortest limit of the supported systems, that of macOS.
	maxSocketPath   = 103
	maxRequestBytes = 64 << 10
	requestWithin   = 5 * time.Second
)

// Request asks the process that owns a Cluster for an Action.
type Request struct {
	Action  Action   `json:"action"`
	Members []string `json:"members"`
	All     bool     `json:"all"`     // instead of Members
	DryRun  bool     `json:"dry_run"` // change nothing

	// For is how long a sickness lasts, at most MaxFault.
	For time.Duration `json:"for"`
	// ID chooses the sicknesses for Heal; empty: all. Heal does nothing unless one of Endpoints is that of a member.
	ID        string   `json:"id"`
	Endpoints []string `json:"endpoints"`
}

// Result is what a Request has changed, or would change.
type Result struct {
	Members []string    `json:"members"`
	Faults  []api.Fault `json:"faults"` // the sicknesses that have begun or ended
}

type response struct {
	Result
	Refused  *ctl.RefusedError  `json:"refused"`
	NotFound *ctl.NotFoundError `json:"not_found"`
	Error    string             `json:"error"`
}

// Serve lets other processes of this user Send requests, until Stop. It returns the path of the socket, which is in a directory that
// no other user can enter. A connection carries one request and one response, as JSON.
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
		res.NotFound, _ = errors.AsType[*ctl.NotFoundError](err)
		res.Refused, _ = errors.AsType[*ctl.RefusedError](err)
		res.Error = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(res) // A client that has left needs no response.
}

func (c *Cluster) carryOut(req Request) (Result, error) {
	if req.Action == Heal {
		// A step may address another cluster.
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

// ErrNoDrill says that no local drill listens on the socket.
var ErrNoDrill = errors.New("no local drill is running")

// Send has the Cluster behind a socket carry out a request. Errors: ErrNoDrill, *ctl.RefusedError, those of
// Cluster.Do, and the cause of ctx.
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
