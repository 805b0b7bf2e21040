package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/restoration/onhost"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// newRestoreStepCmd returns the hosts' side of "tidalctl hosts restore". Everything that a restore does on a
// host goes through this command, so sudo has to permit no other program.
func newRestoreStepCmd(f *kit.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore-step STEP",
		Short: "Carry out one step of a cluster restore on this host",
		Long: `"tidalctl hosts restore" runs this command on the hosts. It reads a JSON request from stdin and writes
a JSON response to stdout. It is not meant to be run by hand.`,
		Example:           "  tidalctl backup restore-step inspect",
		Hidden:            true,
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			var request restoration.Request
			if f.IO.InTTY || json.NewDecoder(f.IO.In).Decode(&request) != nil { // The error could quote a secret.
				return errors.New("stdin does not contain a request from tidalctl hosts restore")
			}

			response, err := runRestoreStep(cmd.Context(), f, restoration.Step(args[0]), request)
			if err != nil {
				response = restoration.Response{Error: err.Error()}
			}
			return json.NewEncoder(f.IO.Out).Encode(response)
		},
	}
	return f.WithPreview(cmd, func(context.Context, []string) ([]api.Check, error) {
		return nil, kit.BadArgument("a step depends on the previous ones, so only a whole restore has a dry run", "tidalctl hosts restore --help")
	})
}

func runRestoreStep(ctx context.Context, f *kit.Factory, step restoration.Step, request restoration.Request) (restoration.Response, error) {
	service, err := openMemberService(ctx, f)
	if err != nil {
		return restoration.Response{}, err
	}
	if step == restoration.Backups {
		return prepareForBackups(ctx, request)
	}

	user, group, err := idsOf(memberUnit, service.unit)
	if err != nil {
		return restoration.Response{}, err
	}

	host := onhost.Host{Dir: hostDir, User: user, Group: group, Disk: service.disk, Service: service, Backups: hostBackups{f}}
	if step == restoration.Conclude {
		return restoration.Response{}, keepConcluding(ctx, host, request)
	}

	response, err := host.Do(ctx, step, request)
	if err == nil && step == restoration.Start {
		if err := concludeInBackground(request); err != nil {
			response.Warnings = append(response.Warnings, "the copy of the backup will stay on this host if this command is interrupted: "+err.Error())
		}
	}
	return response, err
}

// commandError is the error that a command in runTidalctl reported.
type commandError struct{ ctl.ErrorDocument }

func (e *commandError) Error() string { return strings.TrimSuffix(e.Message+": "+e.Why, ": ") }

// runTidalctl runs another command of this program against the host's member, and returns its warnings.
func runTidalctl(ctx context.Context, stdin []byte, args ...string) (warnings []string, _ error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}

	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, append(args, "-o", "json")...)
	cmd.Stdin = bytes.NewReader(stdin)
	cmd.Stderr = &stderr

	// Root's own context may belong to another cluster. A new machine has no context yet.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(pair string) bool { return strings.HasPrefix(pair, "TIDAL") })
	if contexts := filepath.Join(hostDir, bundle.ContextFile); onDisk(contexts) {
		cmd.Env = append(cmd.Env, "TIDALCTL_CONFIG="+contexts)
	}

	err = cmd.Run()
	for line := range strings.Lines(stderr.String()) {
		if warning, ok := strings.CutPrefix(line, "warning: "); ok {
			warnings = append(warnings, strings.TrimSpace(warning))
		}

		var reported commandError
		if err != nil && json.Unmarshal([]byte(line), &reported) == nil && reported.Message != "" {
			err = &reported
		}
	}
	return warnings, err
}
