package hosts

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/daemon/api"
)

const abandonAdvice = "tidalctl hosts restore --abandon  # to put the old data back instead"

// line returns the command line with other values for --again and --without. It omits --confirm, so that the
// operator sees the plan again.
func (o *restoreOptions) line(again string, without []string) string {
	args := []string{"hosts", "restore", o.Source}
	if o.Abandon {
		args = []string{"hosts", "restore", "--abandon"}
	}
	if o.Identity != "" {
		args = append(args, "--identity", o.Identity)
	}
	if len(without) > 0 {
		args = append(args, "--without", strings.Join(without, ","))
	}
	if again != "" {
		args = append(args, "--again", again)
	}
	return commandLine(args)
}

// explained adds an exit code and advice to a restore's refusal, and returns other errors unchanged.
func (o *restoreOptions) explained(err error) error {
	refused, ok := errors.AsType[*restoration.RefusedError](err)
	if !ok {
		return explained(err)
	}

	e := &cmderr.RefusedError{Code: refused.Code, Detail: refused.Detail}
	if refused.Again != "" {
		purpose := "only to restore again, as after a new disaster"
		if refused.Code == restoration.CodeUnfinished {
			purpose = "only to start over with this target"
		}
		again := o.line(refused.Again, o.Without) + "  # " + purpose + "; all writes after the restored point are lost"
		e.Try = []string{"tidalctl status", again}
	}
	if refused.Continue != "" {
		unfinished := *o
		unfinished.Source = refused.Continue
		e.Try = append([]string{unfinished.line("", o.Without), abandonAdvice}, e.Try...)
	}
	if refused.Code == restoration.CodeNoCertificate {
		uncertified := slices.Sorted(maps.Keys(refused.Hosts))
		e.Try = []string{
			o.line(o.Again, slices.Concat(o.Without, uncertified)) + "  # afterwards, complete both parts of tidalctl rotate authority, and add the member",
			"tidalctl hosts fetch NAME HOST --ca-file FILE --ca-key-file FILE  # instead, if a colleague has the CA's key",
		}
	}
	if refused.Code == restoration.CodeUnlistedVoter {
		unlisted := slices.Sorted(maps.Keys(refused.Unlisted))
		host := bundle.Member{HTTPAddr: refused.Unlisted[unlisted[0]]}.Host()
		e.Try = []string{
			commandLine([]string{"hosts", "fetch", "NAME", host}) + "  # to refresh the directory; then rerun the restore",
			o.line(o.Again, slices.Concat(o.Without, unlisted)) + "  # only if those hosts are gone for good, or have left the cluster",
		}
	}

	unreached := slices.DeleteFunc(slices.Sorted(maps.Keys(refused.Hosts)), func(name string) bool { return !ssh.IsUnreached(refused.Hosts[name]) })
	e.Retryable = len(unreached) > 0

	// A host on which sudo has refused is up, and leaving it out would keep its old member running.
	unreached = slices.DeleteFunc(unreached, func(name string) bool { return ssh.IsDenied(refused.Hosts[name]) })
	if len(unreached) > 0 {
		e.Try = []string{
			"tidalctl hosts list",
			"tidalctl hosts fetch NAME HOST  # if the members have moved to hosts that this directory does not list",
			o.line(o.Again, slices.Concat(o.Without, unreached)) + "  # only for hosts that are gone for good",
		}
	}
	return e
}

// ended returns the error for a run that found its restore already ended.
func (o *restoreOptions) ended(err error) error {
	return &ctl.ActionError{
		What: "the cluster was not restored again", Err: o.explained(err), Effect: api.EffectNone,
		State: "no data was discarded or moved; this run only completed any steps that the earlier one had left",
	}
}

// overtaken returns the error for a restore that another operator's has superseded. It never exits with
// exitcode.Partial, which invites a rerun.
func (o *restoreOptions) overtaken(r *restoration.Restore, refused *restoration.RefusedError) error {
	const warning = "; check with your colleagues before you rerun this command, because it would replace the restored cluster"
	e := &ctl.ActionError{
		What: o.notDone(), Err: &cmderr.RefusedError{Code: refused.Code, Detail: refused.Detail}, Effect: api.EffectNone,
		State: "this run stopped no member, but may have left its copy of the backup on the hosts, in *.restore-copy" + warning,
		Try:   []string{"tidalctl status"},
	}
	if r.Stopped {
		e.Exit = exitcode.Failed
		e.Effect = api.EffectApplied
		e.State = "this run may have stopped members, but deleted no data, and the other operator may have to rerun their restore" + warning
	}
	return e
}

// unfinished returns the error for a restore that failed with err after it was confirmed.
func (o *restoreOptions) unfinished(r *restoration.Restore, err error) error {
	if inner, ok := errors.AsType[*ctl.ActionError](err); ok {
		err = inner.Err
	}
	if refused, ok := errors.AsType[*restoration.RefusedError](err); ok && refused.Code == restoration.CodeOvertaken {
		return o.overtaken(r, refused)
	}

	err = o.explained(err)
	if !r.Stopped {
		return &ctl.ActionError{
			What: o.notDone(), Err: err, Effect: api.EffectNone,
			State: "no member was stopped; a host keeps what it has copied, in *.restore-copy, for the next run",
		}
	}

	e := &ctl.ActionError{
		What: "the restore is not finished", Err: err, Effect: api.EffectApplied, Try: []string{o.line(o.Again, o.Without)},
		State: "the cluster may be down, but no data was deleted; rerun the command to continue, unless a colleague has started over since",
	}
	switch {
	case o.Abandon:
		e.What = "the restore is not completely abandoned"
		e.Try = []string{o.line(o.Again, r.Without)}
	case r.ClusterID == "":
		e.Try = append(e.Try, abandonAdvice)
	default:
		e.What = "the cluster was restored, but the command did not finish"
		e.State = "the restored cluster is serving; " +
			"rerun the command once every host responds, which completes the rest and keeps any new writes"
		e.Try = append([]string{"tidalctl doctor"}, e.Try...)
	}

	late, timedOut := errors.AsType[*restoration.NotReadyError](err)
	_, interrupted := errors.AsType[*ctl.InterruptedError](err)
	switch {
	case timedOut:
		e.Err = &ctl.TimeoutError{After: r.Timeout, Last: late.Detail}
	case !interrupted:
		e.Err = &cmderr.RefusedError{Code: codeHostsLeft, Detail: err.Error(), Retryable: true}
		e.Exit = exitcode.Partial
	}
	return e
}
