package tui

import (
	"context"
	"fmt"
	"slices"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

const (
	// maxJobs is how many commands may run at the same time.
	maxJobs = 4
	// showSuccess is how long a successful command's status line stays visible. Failures and drills stay
	// until they are dismissed.
	showSuccess = 8 * time.Second
)

// job is a running or recently finished command.
type job struct {
	Job
	id    int
	title string
	reads bool // read-only; stopped when its output is closed
	stop  context.CancelFunc
	began time.Time

	running   bool
	took      time.Duration
	progress  Progress
	dismissed bool
}

// These messages carry a job id.
type (
	endedMsg   int
	dismissMsg int
)

// start runs a's job. If the job is read-only, its output opens immediately.
func (c console) start(a Action, run Job, reads bool) (console, tea.Cmd) {
	jobs := slices.DeleteFunc(slices.Clone(c.jobs), func(j job) bool { return !j.running && (j.reads || !reads) })
	if running := len(slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !j.running })); running >= maxJobs {
		return c.say(fmt.Sprintf("not started: %d commands are already running", running))
	}
	c.serial++
	id := c.serial
	cmd, stop := c.tabs.do.cancellable(func(ctx context.Context) tea.Msg {
		run.Run(ctx)
		return endedMsg(id)
	})
	j := job{Job: run, id: id, title: a.Title, reads: reads, stop: stop, began: c.tabs.opts.Now(), running: true, progress: run.Progress(), dismissed: reads}
	c.jobs, c.overlay = append(jobs, j), nil
	if a.guided {
		c = c.guideRuns(a.Line)
	}
	if reads {
		c.overlay = output{job: j.id, follows: a.logs, Output: viewmodel.Output{Logs: a.logs}}
	}
	return c, cmd
}

// changeJobs returns c with edited copies of its jobs.
func (c console) changeJobs(edit func(*job)) console {
	c.jobs = slices.Clone(c.jobs)
	for i := range c.jobs {
		edit(&c.jobs[i])
	}
	return c
}

func (c console) watchJobs() console {
	return c.changeJobs(func(j *job) {
		if j.running {
			j.progress, j.took = j.Progress(), c.tabs.opts.Now().Sub(j.began)
		}
	})
}

// onEnd records a job's result and refreshes everything that the job may have changed.
func (c console) onEnd(id int) (console, tea.Cmd) {
	c = c.watchJobs().changeJobs(func(j *job) { j.running = j.running && j.id != id })
	c.guide = c.guide.ended(c.job(id))
	var now, later tea.Cmd
	c.tabs, now = c.tabs.refresh()
	if !c.job(id).reads {
		later = c.tabs.do.after(settleTime, refreshMsg{})
	}
	return c, tea.Batch(now, later, c.dismissLater(id))
}

func (c console) dismiss(id int) console {
	return c.changeJobs(func(j *job) { j.dismissed = j.dismissed || j.id == id })
}

func (c console) dismissLater(id int) tea.Cmd {
	if j := c.job(id); j.progress.State == viewmodel.StepPassed && j.progress.Drill == nil && !j.reads {
		return c.tabs.do.after(showSuccess, dismissMsg(id))
	}
	return nil
}

// drilling reports whether a drill is running. Stopping one takes a few seconds.
func (c console) drilling() bool {
	return slices.ContainsFunc(c.jobs, func(j job) bool { return j.running && j.progress.Drill != nil })
}

// job returns the job with an id, or the zero job.
func (c console) job(id int) job {
	for _, j := range c.jobs {
		if j.id == id {
			return j
		}
	}
	return job{}
}

// shownJob returns the newest job that has not been dismissed. If there is none, it returns the newest job
// and false.
func (c console) shownJob() (newest job, shown bool) {
	for _, j := range c.jobs {
		if !j.dismissed || !shown {
			newest, shown = j, !j.dismissed
		}
	}
	return newest, shown
}

// jobLines draws the jobs that were not dismissed: the guide or else the newest drill as a pane, and each other job as a line.
func (c console) jobLines() (lines []string) {
	drill := c.guideLines()
	for _, j := range slices.Backward(c.jobs) {
		shown := j.shown()
		shown.Keys = []viewmodel.Key{{Key: "o", Word: "output"}}
		if !j.running {
			shown.Keys = append(shown.Keys, viewmodel.Key{Key: "esc", Word: "close"})
		}
		switch {
		case j.dismissed:
		case j.progress.Drill != nil && drill == nil && c.canvas().DrillHeight() > 0:
			drill = c.canvas().Drill(*j.progress.Drill, shown.Keys)
		case len(lines) < c.height/8:
			lines = append([]string{c.canvas().Job(shown)}, lines...)
		}
	}
	return append(drill, lines...)
}

func (j job) shown() viewmodel.Job {
	return viewmodel.Job{Title: j.title, Took: j.took, State: j.progress.State, Said: j.progress.Said}
}
