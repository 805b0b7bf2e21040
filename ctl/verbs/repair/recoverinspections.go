package repair

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// readInspections reads "tidald inspect" output for members that cannot be started. It rejects a data
// directory that was in use, because the running process must be queried instead. It also rejects one that is
// fenced, or whose log is of more use once its member runs: the plan must give up that member unless it responds.
func readInspections(streams *iostreams.Streams, files []string) ([]api.RecoverView, error) {
	var views []api.RecoverView
	for _, path := range files {
		b, name, err := readInput(streams, path)
		if err != nil {
			return nil, err
		}
		for d, more := json.NewDecoder(bytes.NewReader(b)), true; more; more = d.More() {
			v, err := nextInspection(d, name)
			if err != nil {
				return nil, err
			}
			views = append(views, v)
		}
	}
	return views, nil
}

// inspectionFinding is a problem that "tidald inspect" has found.
type inspectionFinding struct {
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// preventsStart reports whether tidald refuses to start from a data directory with the problem that code names.
func preventsStart(code string) bool { return code == "corrupt_data_dir" || code == api.CauseLostGroup }

// nextInspection decodes and validates one inspection from d. name identifies the input in errors.
func nextInspection(d *json.Decoder, name string) (api.RecoverView, error) {
	var v struct {
		State    string              `json:"state"`
		Pending  string              `json:"latched"`
		Findings []inspectionFinding `json:"findings"`
		api.RecoverView
	}
	err := d.Decode(&v)

	isOtherProblem := func(f inspectionFinding) bool { return f.Code != "state_error" }
	v.StateUnreadable = len(v.Findings) > 0 && !slices.ContainsFunc(v.Findings, isOtherProblem)
	hasUsableLog := v.State == "sound" || v.StateUnreadable
	isFenced := slices.Contains([]string{"amnesia", "former_history", api.CauseForked}, v.Pending)
	fatal := slices.IndexFunc(v.Findings, func(f inspectionFinding) bool { return preventsStart(f.Code) })

	switch {
	case err != nil || v.State == "":
		return v.RecoverView, kit.BadArgument(name+" is not the output of tidald inspect -o json", "tidald inspect -o json DIR")
	case v.State == "in_use":
		return v.RecoverView, &cmderr.RefusedError{Code: "no_plan", Detail: fmt.Sprintf("%s describes %s while it was running: stop it and inspect it again, or make sure that it responds", name, v.Name)}
	case fatal >= 0 && (isFenced || v.ID == "" || v.Last.Index == 0):
		return v.RecoverView, &cmderr.RefusedError{
			Code: "no_plan", Try: []string{"tidalctl explain " + v.Findings[fatal].Code},
			Detail: fmt.Sprintf("%s describes a directory from which no member can start (%s); leave out this file to give the member up", name, v.Findings[fatal].Detail),
		}
	case fatal >= 0:
		// The plan cannot use this log, but must not discard it unasked.
		v.StateUnreadable = true
		v.Quarantine = &api.Quarantine{Cause: v.Findings[fatal].Code, Detail: v.Findings[fatal].Detail}
	case !hasUsableLog, isFenced:
		return v.RecoverView, &cmderr.RefusedError{Code: "no_plan", Detail: fmt.Sprintf("%s describes a directory that cannot be used (%s); start its member so that the plan can use what is intact, or leave out this file to give the member up", name, cmp.Or(v.Pending, v.State)), Try: []string{"tidald inspect DIR"}}
	}
	return v.RecoverView, nil
}
