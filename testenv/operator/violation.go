package operator

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Invariant is a promise that the crossing test checks.
type Invariant string

// The invariants.
const (
	NoSilentLoss   Invariant = "no silent loss"
	NoMissedChange Invariant = "nobody misses a change unknowingly"
	StaysErased    Invariant = "erased stays erased, and hidden stays hidden"
	Harmless       Invariant = "accepted changes are harmless"
	TrueReports    Invariant = "reports are true"
	StaysEncrypted Invariant = "an encrypted store receives no plaintext"
	OneOwner       Invariant = "a copy leaves its original's store alone"
	// Repairable is the premise of the others: the cluster becomes healthy again if the operator follows its advice.
	Repairable Invariant = "the cluster can be repaired"
)

// Tags record the circumstances of a Violation. A Manner is also a tag.
const (
	tagOverlap       = "two operators"
	tagRepeatedFlag  = "repeated flag"
	tagLimitedKey    = "limited key"
	tagMemberName    = "member name as argument"
	tagFirewall      = "only the leader reaches the new member"
	tagQueued        = "ack=local"
	tagRemoved       = "member removed"
	tagShardReset    = "shard reset"
	tagRecovered     = "cluster recovered"
	tagRestored      = "cluster restored"
	tagMerged        = "copy merged"
	tagRefilled      = "collection restored"
	tagMissing       = "collection missing at the deletion"
	tagEndpointsGone = "all of its endpoints were removed"
	tagKeepActivity  = "keep_activity"
	tagTruncated     = "truncated file"
	tagSurplus       = "only surplus rows"
)

// Violation is a broken invariant.
type Violation struct {
	Invariant Invariant
	Subject   string // the command, client or service that it concerns
	Tags      []string
	Detail    string
}

func (v Violation) String() string { return v.Kind() + ": " + v.Detail }

// Kind describes v without the details that differ between two plays of the same history.
func (v Violation) Kind() string {
	return fmt.Sprintf("%s: %s [%s]", v.Invariant, v.Subject, strings.Join(v.Tags, ", "))
}

// Has reports whether v has all the given tags.
func (v Violation) Has(tags ...string) bool {
	return !slices.ContainsFunc(tags, func(tag string) bool { return !slices.Contains(v.Tags, tag) })
}

// Transcript is the result of playing a History.
type Transcript struct {
	// Story lists the commands and faults, for a person to read. Log also has every note of the harness.
	Story, Log []string
	// Violations holds the first violation of each kind.
	Violations []Violation
	// Succeeded counts the commands that exited with 0, by name.
	Succeeded map[string]int
}

// recorder builds a Transcript, and is the reporter of the clusters in a crossing test. It is safe for concurrent use.
type recorder struct {
	mu sync.Mutex
	Transcript
}

// gaveUp is the panic with which recorder.Fatalf ends a history. Failing the test instead would prevent shrinking.
type gaveUp struct{ reason string }

func (r *recorder) Logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Log = append(r.Log, fmt.Sprintf(format, args...))
}

func (r *recorder) Fatalf(format string, args ...any) { panic(gaveUp{fmt.Sprintf(format, args...)}) }

func (r *recorder) tell(line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Story = append(r.Story, line)
	r.Log = append(r.Log, line)
}

// report records v, and reports whether it is the first of its kind.
func (r *recorder) report(v Violation) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	if slices.ContainsFunc(r.Violations, func(earlier Violation) bool { return earlier.Kind() == v.Kind() }) {
		return false
	}
	r.Violations = append(r.Violations, v)
	return true
}
