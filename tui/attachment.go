package tui

import (
	"context"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/words"
)

// Attachment is a text in a recording that no tab shows, such as the logs in a report.
type Attachment struct {
	Name  string   `json:"name"`
	Lines []string `json:"lines"`
}

// An attachment is shown like the output of a command that has ended.
type attachmentJob []string

func (attachmentJob) Run(context.Context) {}

func (j attachmentJob) Progress() Progress { return Progress{State: viewmodel.StepPassed, Lines: j} }

// logsAttachment is the name of the attachment that the key for logs shows.
const logsAttachment = "logs"

func (a Attachment) show(c console) (console, tea.Cmd) {
	return c.start(Action{Title: a.Name, logs: a.Name == logsAttachment}, attachmentJob(a.Lines), true)
}

func (c console) offerAttachments() (console, tea.Cmd) {
	m := menu{title: "in this report"}
	for _, a := range c.tabs.opts.Attachments {
		choice := viewmodel.Choice{Name: "Show the " + a.Name, About: words.Plural(len(a.Lines), "line")}
		m.entries = append(m.entries, menuEntry{choice, a.show})
	}
	c.overlay = m
	return c, nil
}
