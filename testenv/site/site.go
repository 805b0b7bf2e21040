package site

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

// MinDays is the minimum number of days needed to run every task.
const MinDays = 10

const (
	oneDay = 24 * time.Hour
	// untilEvening is an hour less than the guaranteed lifetime of an idempotency key.
	untilEvening = 11 * time.Hour

	pollEvery = 50 * time.Millisecond
)

// Plan configures Run.
type Plan struct {
	// Source is the root of the source tree from which the programs are built.
	Source string

	// Days is the number of rounds of the workload, at least MinDays.
	Days int
	// Ages advances the clocks by 24 hours in each round. Otherwise the rounds run in real time.
	Ages bool

	Items        int // the catalogue size; at least 100
	Users        int // daily active users
	DeletedUsers int // users deleted, and replaced by new ones, per day

	Signals int // signals per day
	Batch   int // signals per backend request
	Clients int // concurrent clients

	// Memory is each member's memory limit in MiB, or 0 for the chart's default.
	Memory int
	// Patience is the timeout for each wait. If it is 0, the timeout is derived from the amount of data.
	Patience time.Duration
}

// site is the state of a run. Methods that do not return an error call t.Fatal, so they must not be called
// from visitor goroutines.
type site struct {
	t    testing.TB
	plan Plan
	dir  string // holds the operator's files; the working directory for all programs
	logs string

	day     int    // 0 while the site is set up
	step    string // current step, for failure messages
	failure string // the message that ended the run, if any

	programs string // the directory of tidald and tidalctl
	clock    clock
	members  []*member

	credentials
	traffic
	ledger   *ledger
	consumer consumer
	reviews  []byte  // the growing file of events
	usage    []usage // one entry per day

	clicked       sync.Map // the set of user and item pairs clicked from a web page
	readableUsers bool     // a user id has been found in the members' files
}

// Run starts a site and runs the workload on it, stopping at the first failed check.
func Run(t testing.TB, plan Plan) {
	if plan.Days < MinDays {
		t.Fatalf("the plan has %d days, and needs at least %d", plan.Days, MinDays)
	}

	s := newSite(t, plan)
	s.initCluster("us-east", "us-west", "ap-south")
	s.createCredentials()
	s.startCluster()
	s.eachFeature(func(f feature) {
		if f.setUp != nil {
			f.setUp(s)
		}
	})

	for s.day < plan.Days && !t.Failed() {
		s.day++
		s.playDay()
	}

	s.step = "end"
	s.checkRetries()
	s.checkGrowth()
}

// newSite builds the binaries and returns a site with no members.
func newSite(t testing.TB, plan Plan) *site {
	testenv.NeedsLinux(t, "the metrics of processes")
	plan.Memory = cmp.Or(plan.Memory, chartMemory)

	s := &site{t: t, plan: plan, dir: t.TempDir(), logs: t.ArtifactDir(), ledger: newLedger(), step: "start"}
	t.Cleanup(s.showLogs)
	s.buildPrograms()
	return s
}

func (s *site) playDay() {
	began := time.Now()
	s.serveVisitors(func() {
		s.eachFeature(func(f feature) { s.runDue(f.chores) })
	})

	s.step = "afternoon"
	s.pass(untilEvening)
	s.eachFeature(func(f feature) {
		if f.evening != nil {
			f.evening(s)
		}
	})

	s.step = "night"
	s.pass(oneDay - untilEvening)
	s.eachFeature(func(f feature) { s.runDue(f.checks) })
	s.t.Logf("day %d took %.1fs: %s", s.day, time.Since(began).Seconds(), s.usage[s.day-1])
}

func (s *site) eachFeature(do func(feature)) {
	for _, f := range features() {
		s.step = f.name
		do(f)
	}
}

func (s *site) runDue(tasks []task) {
	for _, task := range tasks {
		if task.due(s.day) {
			task.do(s)
		}
	}
}

// pass advances the clock by d, if the plan ages the site. That fires every timeout at once, so it then waits
// for the members to reconnect.
func (s *site) pass(d time.Duration) {
	if !s.plan.Ages {
		return
	}

	s.transport.CloseIdleConnections()
	s.clock.skip(d)
	s.awaitMembers()
}

// must fails the test if err is not nil.
func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.fatalf("%v", err)
	}
}

func (s *site) fatalf(format string, args ...any) {
	s.t.Helper()
	s.failure = fmt.Sprintf("day %d, %s: %s", s.day, s.step, fmt.Sprintf(format, args...))
	s.t.Fatal(s.failure)
}

// patience returns the timeout for each wait. It only exists to stop a stuck run, so it is generous and
// scales with the amount of data.
func (s *site) patience() time.Duration {
	const rowsInBudget = 1_000_000
	rows := s.plan.Items + s.day*s.plan.Signals
	return cmp.Or(s.plan.Patience, testenv.Budget()*time.Duration(1+rows/rowsInBudget))
}

// until polls a condition until it returns nil.
func (s *site) until(what string, condition func(context.Context) error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), s.patience())
	defer cancel()

	// If the context interrupted the last attempt, the previous attempt's error is more informative.
	var cause error
	err := testenv.Poll(s.patience(), pollEvery, func() error {
		err := condition(ctx)
		if cause == nil || ctx.Err() == nil {
			cause = err
		}
		return err
	})
	if err != nil {
		s.fatalf("waited %s for %s: %v", s.patience(), what, cause)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// writeFile atomically replaces a file in the site's directory, because members may read it at any time.
func (s *site) writeFile(name, text string) {
	s.must(os.WriteFile(s.path(name+".new"), []byte(text), 0o600))
	s.must(os.Rename(s.path(name+".new"), s.path(name)))
}

// eachFile calls do for every file under dir, skipping files that disappear during the walk.
func (s *site) eachFile(dir string, do func(path string) error) error {
	return filepath.WalkDir(s.path(dir), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = do(path)
		}
		if os.IsNotExist(err) {
			return nil
		}
		return err
	})
}
