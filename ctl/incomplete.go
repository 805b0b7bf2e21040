package ctl

import (
	"fmt"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/daemon/api"
)

// Incomplete warns on Err that a result is incomplete. It prints nothing if there are no reasons. With -o
// json, the warning is formatted as an error with exit code 0, because programs rely on Err containing only
// errors.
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
