package verdict

import (
	"strings"

	"github.com/tidaldb/tidal/tui/words"
)

// The runbooks that advice can belong to. Each has a page in the directory runbooks.
const (
	recoverMajority = "recover-a-lost-majority"
	replaceMember   = "replace-a-lost-member"
	turnOnTLS       = "turn-on-tls"
)

// Step is a command of a cure.
type Step struct {
	Name    string // in the imperative
	Command string
}

// Cure returns the commands with which tidalctl can end the symptom, in their order. Unless Kind is Run, they are only right if
// Members will never be back. It returns nothing if the cure is to wait, or is outside of tidalctl. planFile is a new file, in
// which the steps can keep a plan.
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
