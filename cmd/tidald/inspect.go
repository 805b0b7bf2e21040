package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/server/status"
)

func newInspect() *cobra.Command {
	var output string
	var group uint32
	cmd := &cobra.Command{
		Use:   "inspect DIR",
		Short: "Show a data directory's member, log position and problems",
		Long: `Show which member a data directory belongs to, along with its term, last log entry, known commit index, applied
index and latest membership. The command also reports problems: a copied directory, a corrupt or missing file, a
lost Raft group, a corrupt log or a corrupt state. It only reads, so it is safe to run on a directory that is
broken or in use. Unless the directory is in use, it verifies the whole state, which takes longer for a large one.
Run "tidalctl explain CODE" to learn more about a problem.

If a cluster has permanently lost its quorum, save the JSON output for each surviving member that is not running,
and pass it to "tidalctl recover plan --inspection FILE".

The exit code is 0 if there are no problems, 12 if problems were found, 5 if the directory never belonged to a
member, and 1 if it could not be read.`,
		Example: `  tidald inspect /var/lib/tidal
  tidald inspect -o json /var/lib/tidal > us-west.json`,
		Args: func(cmd *cobra.Command, args []string) error { return usage(cobra.ExactArgs(1)(cmd, args)) },
		RunE: func(_ *cobra.Command, args []string) error {
			if output != "table" && output != "json" {
				return usage(fmt.Errorf("-o %s: expected table or json", output))
			}
			return runInspect(os.Stdout, vfs.Default, args[0], ident.GroupID(group), output)
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "table", "output format: table or json")
	cmd.Flags().Uint32Var(&group, "group", 0, "Raft group to inspect; only group 0 exists")
	return cmd
}

// The states of a directory.
const (
	inspectedSound  = "sound"  // no problem was found, and no process uses it
	inspectedInUse  = "in_use" // a process has it open: what was read moves
	inspectedBroken = "broken" // there are findings
)

// inspection is what -o json prints. Fields are added, never renamed. What could not be read is zero.
type inspection struct {
	Schema   string    `json:"schema"`
	Path     string    `json:"path"`
	State    string    `json:"state"` // sound, in_use, broken
	PID      int       `json:"pid"`   // that has it open; 0: none, or not visible from here
	Findings []finding `json:"findings"`
	Pending  string    `json:"latched"` // reason of the pending reseed, or of the permanent quarantine; empty: none
	Vote     string    `json:"vote"`    // id voted for in the term; empty: none
	api.RecoverView
}

type finding struct {
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

func runInspect(w io.Writer, fs vfs.FS, dir string, group ident.GroupID, output string) error {
	d, err := inspect.ReadDirectory(fs, dir, group, datadir.Holder(fs, dir))
	if inspect.IsNone(err) {
		return &exitError{exitNotFound, err}
	}
	if err != nil {
		return err
	}
	d.VerifyState(fs)

	v := inspectionOf(d)
	if output == "json" {
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		err = enc.Encode(v)
	} else {
		err = printInspection(w, v, d)
	}
	if err == nil && len(d.Findings) > 0 {
		err = &exitError{exitDiffers, errors.New(dir + " is not safe to start a member from; nothing was changed")}
	}
	return err
}

func inspectionOf(d inspect.Directory) inspection {
	v := inspection{Schema: "tidald.inspection/v1", Path: d.Path, State: inspectedSound, PID: d.PID, Findings: []finding{}, Pending: d.Pending}
	v.RecoverView = status.DiskOf(recovery.Extent{
		Identity: d.Identity, Term: max(d.Term, d.Vote.Term), Last: d.Last, Applied: d.Applied.Index, Commit: d.Commit, Digest: d.Digest, Roster: d.Roster, Conf: d.Conf,
		Placement: d.Placement, Features: d.Features,
		StateUnreadable: slices.ContainsFunc(d.Findings, func(f inspect.Finding) bool { return f.Code == inspect.FindingState }),
	})
	v.Group, v.Running = d.Group.String(), d.PID != 0
	if d.Vote.Vote != 0 {
		v.Vote = ident.MemberID(d.Vote.Vote).String()
	}
	for _, f := range d.Findings {
		v.Findings = append(v.Findings, finding(f))
	}
	switch {
	case len(d.Findings) > 0:
		v.State = inspectedBroken
	case d.PID != 0:
		v.State = inspectedInUse
	}
	return v
}

func printInspection(w io.Writer, v inspection, d inspect.Directory) error {
	var err error
	line := func(what, format string, args ...any) {
		if err == nil {
			_, err = fmt.Fprintf(w, "%-12s "+format+"\n", append([]any{what}, args...)...)
		}
	}
	switch v.State {
	case inspectedInUse:
		line("state", "in use by process %d; these values may already have changed", v.PID)
	default:
		line("state", "%s", v.State)
	}
	for _, f := range v.Findings {
		line("finding", "%s: %s", f.Code, f.Detail)
	}
	if v.Pending != "" {
		line("pending", "%s", v.Pending)
	}
	if v.Name != "" {
		line("member", "%s, id %s, incarnation %s, boot %d", v.Name, orNone(v.ID), v.Incarnation, v.BootEpoch)
		line("cluster", "%s, history %s", v.ClusterID, v.History)
	}
	if d.Vote.Term > 0 {
		line("votes", "term %d, vote for %s", d.Vote.Term, orNone(v.Vote))
	}
	if d.Log {
		line("log", "ends at index %d of term %d; committed at least up to index %d", v.Last.Index, v.Last.Term, v.CommitIndex)
	}
	if d.State {
		line("state at", "index %d", v.AppliedIndex)
		if v.Digest != nil {
			line("digest", "%s", *v.Digest)
		}
		line("roster", "version %d", v.Roster.Version)
		for _, m := range v.Roster.Members {
			line("", "%s: id %s, %s, grpc %s, http %s", m.Name, m.ID, m.Role, m.GRPCAddr, m.HTTPAddr)
		}
	}
	return err
}

func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}
