package viewmodel

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// maxAge is the age above which data says nothing about now, unless the looks are that far apart.
const maxAge = 10 * time.Second

// builder is a screen in the making.
type builder struct {
	State
	Choices
	Setting
	age     time.Duration   // of the good sample
	verdict verdict.Verdict // on the good sample
	bad     forecast.Links  // in the good sample
	history history
	out     Screen
}

// Build makes the screen.
func Build(s State, c Choices, e Setting) Screen {
	b := builder{State: s, Choices: c, Setting: e}
	b.out = Screen{
		Cluster: words.Or(e.Cluster), Protected: e.Protected, Level: "UNKNOWN", Severity: Warn, Leader: words.Unknown, Term: words.Unknown, Commit: words.Unknown,
		Quorum: Quorum{Up: words.Unknown, Voters: words.Unknown, Needed: words.Unknown, Spare: words.Unknown},
		Clock:  e.Now.UTC().Format("15:04:05Z"), Mode: e.Mode, Message: e.Message, Keys: e.Keys, Help: e.Help,
		Order: c.Order.String(), Filter: c.Filter, Typing: c.Filtering, Pane: c.Pane, Cursor: -1, Events: s.events, AllEvents: "tidalctl events",
	}
	if s.Known() {
		b.age = max(0, e.Now.Sub(s.good.At))
		b.out.Old = s.failing > 0 && b.age > 2*e.Interval || b.age > max(maxAge, 3*e.Interval)
		b.verdict = b.judged()
		b.bad = doctor.BadLinks(s.good.Status)
	}
	b.charts()
	if s.Known() {
		b.cluster()
		b.stages()
		b.members()
		b.links()
		b.detail()
	}
	b.source()
	b.out.Headline = b.withDuration(b.headline())
	b.out.Next = b.advice()
	b.admit()
	if e.Commands != nil {
		b.connect(e.Commands)
	}
	return b.out
}

// connect passes everything that can contain a command through commands.
func (b *builder) connect(commands func(string) string) {
	for _, text := range []*string{&b.out.AllEvents, &b.out.Next.Text, &b.out.Next.Command} {
		*text = commands(*text)
	}
	for i := range b.out.Questions {
		b.out.Questions[i].Detail = commands(b.out.Questions[i].Detail)
	}
	for i := range b.out.Detail {
		b.out.Detail[i].Value = commands(b.out.Detail[i].Value)
	}
}

// source says which member is asked and how old its answer is and, while none answers, what came of each
// endpoint.
func (b *builder) source() {
	if b.Known() {
		b.out.From = "from " + words.Or(b.good.Status.Observer)
		if b.age > 3*b.Interval || b.out.Old {
			b.out.From, b.out.FromSeverity = b.out.From+" "+words.Age(b.age)+" ago", Warn
		}
	}
	switch {
	case b.failing > 0:
		for _, f := range b.tried.Failures {
			b.out.Endpoints = append(b.out.Endpoints, Endpoint{URL: f.Endpoint, Text: f.Code + ": " + f.Detail, Severity: Crit})
		}
	case !b.Known():
		for _, url := range b.Setting.Endpoints {
			b.out.Endpoints = append(b.out.Endpoints, Endpoint{URL: url, Text: "connecting"})
		}
	}
}

func (b *builder) cluster() {
	st := b.good.Status
	id := words.Or(st.ClusterID)
	b.out.Cluster = cmp.Or(b.Setting.Cluster, id[:min(8, len(id))])
	if st.Term > 0 { // else there was no vote yet
		b.out.Term = fmt.Sprint(st.Term)
	}
	b.out.Leader = "none"
	if st.Leader != nil {
		b.out.Leader = *st.Leader
	}
	for i := range st.Regions {
		if r := &st.Regions[i]; r.IsLeader && r.CommitIndex != nil {
			b.out.Commit = words.Count(*r.CommitIndex)
		}
	}
	if b.out.Old {
		return // what follows is about now
	}
	b.out.Level = strings.ToUpper(words.Or(b.verdict.Word()))
	switch b.verdict.Word() {
	case api.HealthOK, verdict.Attention, verdict.Joining:
		b.out.Severity = Info
	case api.HealthCritical:
		b.out.Severity = Crit
	}
	if b.successor() != "" {
		b.out.Level, b.out.Severity = "TRANSFER", Info
	}
	b.quorum()
}
