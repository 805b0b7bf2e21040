package verdict

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
)

// Runbooks that advice can refer to. Each has a page in the runbooks directory.
const (
	recoverMajority = "recover-a-lost-majority"
	replaceMember   = "replace-a-lost-member"
	turnOnTLS       = "turn-on-tls"
)

// Step is one command in a fix.
type Step struct {
	Name    string // in the imperative
	Command string
}

// Cure returns the tidalctl commands that fix the symptom, in order. Unless Kind is Run, they are appropriate
// only if Members are never coming back. It returns nil if the fix is to wait or to act outside tidalctl.
// planFile is a new path where the steps can save a recovery plan.
func (a Advice) Cure(planFile string) []Step {
	command := a.IfGone
	if a.Kind == Run {
		command = a.Command
	}
	switch command {
	case "":
		return nil
	case planRecovery:
		return []Step{
			{"Write a plan that shows what may be lost", "tidalctl recover plan --out " + words.Quote(planFile)},
			{"Apply the plan", "tidalctl recover apply " + words.Quote(planFile)},
		}
	}
	return []Step{{"Run " + strings.TrimPrefix(command, "tidalctl "), command}}
}
