// Package hoststep calls functions on the members' hosts, as root and over SSH.
//
// A step reads one JSON request from stdin, because requests contain secrets and arbitrary paths, and writes one JSON
// response to stdout. All steps go through one hidden command, so that sudo has to permit nothing else.
package hoststep

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
)

// ErrTooOld is returned for a host whose release lacks a step.
var ErrTooOld = errors.New("its release of Tidal is too old; upgrade the package there")

// failure is the response of a step that has failed.
type failure struct {
	Error string `json:"error,omitempty"`
	// IsKnown is set if the host has the step. 0.8.0 omits it.
	IsKnown bool `json:"is_known,omitempty"`
}

// Call runs the named step on m's host. After an error, the step may or may not have taken effect.
func Call[Response any](ctx context.Context, runner *ssh.Runner, m bundle.Member, step string, request any) (response Response, _ error) {
	if dir := runner.Ways.To(m.Name).Dir; dir != bundle.SystemDir {
		return response, fmt.Errorf("its files are in %s, but this command needs a service in %s", dir, bundle.SystemDir)
	}
	input, err := json.Marshal(request)
	if err != nil {
		return response, err
	}

	result, err := runner.Run(ctx, m, input, "tidalctl", "backup", "restore-step", step, "-o", "json")
	if result.Exit == exitcode.Usage {
		return response, ErrTooOld
	}
	if err != nil {
		return response, err
	}

	var failed failure
	if err := errors.Join(json.Unmarshal(result.Stdout, &failed), json.Unmarshal(result.Stdout, &response)); err != nil {
		return response, fmt.Errorf("invalid response to the step %s: %w", step, err)
	}
	if failed.Error == "" {
		return response, nil
	}

	// 0.8.0 has only these two steps in their present form, and gives misleading reasons for rejecting the others.
	if !failed.IsKnown && step != Inspect && step != Withdraw {
		return response, ErrTooOld
	}
	return response, errors.New(failed.Error)
}

// Handler carries out a step on this host. It reads the request from in, and writes the response to out.
type Handler func(ctx context.Context, in io.Reader, out io.Writer) error

// Handlers holds the handlers by the names of their steps.
type Handlers map[string]Handler

// Handle returns the Handler for do. An error from do goes to the caller as the response.
func Handle[Request, Response any](do func(context.Context, Request) (Response, error)) Handler {
	return func(ctx context.Context, in io.Reader, out io.Writer) error {
		var request Request
		if json.NewDecoder(in).Decode(&request) != nil { // The error could quote a secret.
			return errors.New("stdin does not contain a request from another tidalctl")
		}

		response, err := do(ctx, request)
		if err != nil {
			return json.NewEncoder(out).Encode(failure{Error: err.Error(), IsKnown: true})
		}
		return json.NewEncoder(out).Encode(response)
	}
}
