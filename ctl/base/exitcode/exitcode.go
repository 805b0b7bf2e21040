// Package exitcode defines the exit codes of tidalctl, and the class of outcome that each one stands for.
package exitcode

// Each exit code is a class of outcome, and means the same for every command. Code 2 is left to Go's panics, and 126, 127
// and those above 128 to the shell and to signals. A script should treat an unknown code as a failure.
const (
	OK           = 0
	Failed       = 1
	Partial      = 3
	Auth         = 4
	NotFound     = 5
	Refused      = 6
	Unreachable  = 7
	NoLeader     = 8
	Unknown      = 9
	Degraded     = 10
	Critical     = 11
	Differs      = 12
	DrillFailed  = 20
	Inconclusive = 21
	DrillAborted = 22
	FaultsRemain = 23
	Usage        = 64
	Bug          = 70
	Config       = 78
	Timeout      = 124
	Interrupted  = 130
	Terminated   = 143
)

// Class is one row of the table of exit codes.
type Class struct {
	Code  int
	Class string // as in the brackets of an error and in its JSON
	Means string
}

// Classes returns the whole table, by code.
func Classes() []Class {
	return []Class{
		{OK, "ok", "success, or the condition holds"},
		{Failed, "failed", "the operation failed or a member refused it; the state is known"},
		{Partial, "partial", "some of several targets failed, a backup was saved without some shards, or an import rejected some rows"},
		{Auth, "auth", "no valid key, a missing role, or a rejected certificate"},
		{NotFound, "not_found", "no such member, operation or other object"},
		{Refused, "refused", "a safety check or precondition failed; nothing changed"},
		{Unreachable, "unreachable", "no endpoint responded; no change was sent"},
		{NoLeader, "no_leader", "members respond, but there is no leader or no quorum"},
		{Unknown, "unknown", "the request was sent, the response was lost, and the outcome is unknown"},
		{Degraded, "degraded", "status --exit-code, doctor: the cluster works, but something needs attention"},
		{Critical, "critical", "status --exit-code, doctor: no leader, no quorum, or no response"},
		{Differs, "differs", "a comparison found differences"},
		{DrillFailed, "drill_failed", "a drill failed; its faults are healed"},
		{Inconclusive, "drill_inconclusive", "a drill was inconclusive; its faults are healed"},
		{DrillAborted, "drill_aborted", "a drill was stopped; its faults are healed"},
		{FaultsRemain, "faults_remain", "faults may remain; the message says until when"},
		{Usage, "usage", "an invalid flag or argument, or a missing confirmation without a terminal"},
		{Bug, "bug", "a bug in tidalctl; it wrote a report"},
		{Config, "config", "the configuration is unreadable or invalid"},
		{Timeout, "timeout", "the command timed out; the operation may still be running"},
		{Interrupted, "interrupted", "Ctrl-C"},
		{Terminated, "interrupted", "SIGTERM"},
	}
}

// ClassOf returns the class of an exit code; a code outside the table is a failure.
func ClassOf(code int) string {
	for _, c := range Classes() {
		if c.Code == code {
			return c.Class
		}
	}
	return ClassOf(Failed)
}
