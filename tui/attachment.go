package tui

import (
	"context"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Attachment is text that is stored in a recording but not shown in any tab, such as a report's logs.
type Attachment struct {
	Name  string   `json:"name"`
	Lines []string `json:"lines"`
}

// attachmentJob presents an attachment as the output of a finished command.
type attachmentJob []string

func (attachmentJob) Run(context.Context) {}

func (j attachmentJob) Progress() Progress { return Progress{State: viewmodel.StepPassed, Lines: j} }

// logsAttachment is the name of the attachment that the l key opens.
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
