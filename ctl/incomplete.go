package ctl

import (
	"fmt"

	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
)

// Incomplete says on Err what a result lacks; without any reason, it says nothing. With -o json, the warning has the form of
// an error with the exit code 0, because programs rely on Err having no other lines.
func (f *Factory) Incomplete(reasons ...string) {
	const what = "the result is incomplete"
	if f.format.Name == output.JSON && len(reasons) > 0 {
		Fault{Code: "incomplete", What: what, Why: reasons, State: stateOf(api.EffectNone), Effect: api.EffectNone, Retryable: true}.json(f.IO.Err)
		return
	}
	for _, reason := range reasons {
		_, _ = fmt.Fprintln(f.IO.Err, f.forTerminal("warning: "+what+": "+reason)) // there is no other place to report a failure
	}
}
