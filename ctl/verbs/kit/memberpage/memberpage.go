// Package memberpage renders the page about one member that "tidalctl why" and "tidalctl members show" both print.
// Start reading at Page.View.
package memberpage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Page is the human-readable output of "members show" and "why". Sections whose source field is nil are
// omitted.
type Page struct {
	Name   string
	Leader *string
	Term   uint64

	Why    *api.Why
	Roster []api.Member
	Status *api.Status

	RowsOnly bool // a script is reading the rows, so print only the command's own table
}

// ReadStatus reads the status for a page or a list of members, which can be printed without it. It returns nil if the
// status cannot be read, and an error only if the cluster runs an unsupported release.
func ReadStatus(ctx context.Context, c *client.Client) (*api.Status, error) {
	s, _, err := c.Status(ctx)
	if outdated, ok := errors.AsType[*client.ReleaseError](err); ok {
		return nil, outdated
	}
	if err != nil {
		return nil, nil
	}
	return &s, nil
}

// printsTable reports whether the output format is human-readable.
func printsTable(out *output.Printer) bool {
	return out.Format.Name == output.Table || out.Format.Name == output.Wide
}

// IsPrinted reports whether the output needs all parts of a Page.
func IsPrinted(out *output.Printer) bool { return printsTable(out) && !out.RowsOnly }

// Member returns the named member's roster entry.
func (p Page) Member(name string) (api.Member, bool) {
	i := slices.IndexFunc(p.Roster, func(m api.Member) bool { return m.Name == name })
	if i < 0 {
		return api.Member{}, false
	}
	return p.Roster[i], true
}

// Row returns the status of a member, or nil.
func (p Page) Row(name string) *api.Region {
	if p.Status == nil {
		return nil
	}

	i := slices.IndexFunc(p.Status.Regions, func(r api.Region) bool { return r.Name == name })
	if i < 0 {
		return nil
	}
	return &p.Status.Regions[i]
}

// View renders the page, with findings first and details last.
func (p Page) View(wide bool) output.View {
	health := kit.HealthOf(p.Status)
	v := kit.HealthView(health.Health, health.Quorum, p.Leader, p.Term)
	if p.Status != nil {
		v.Level = words.Or(verdict.OfStatus(*p.Status).Word())
	}

	if p.Why != nil {
		v.Notes, v.Sections = p.answers(wide)
	}
	v.Notes = append(v.Notes, nextFor(p.Status, p.Name)...)

	if links := p.links(); len(links.Rows) > 0 && !p.RowsOnly {
		v.Sections = append(v.Sections, links)
	}
	if m, found := p.Member(p.Name); found {
		details := p.details(m, wide || p.RowsOnly)
		if len(v.Sections) > 0 {
			details.Title = "details"
		}
		v.Sections = append(v.Sections, details)
	}
	return v
}

// answers returns a line for each thing that the member can do, and a table of checks for each that it cannot do.
func (p Page) answers(wide bool) (notes []string, sections []output.Section) {
	w := *p.Why
	who := fmt.Sprintf("%s, member %s, %s", w.Member, words.Or(w.ID), doctor.RoleName(w.Role))
	if w.Error != nil {
		who += ", does not respond: " + w.Error.Detail
	}
	notes = append(notes, who)
	if w.Pending != nil {
		notes = append(notes, "promotion_pending  "+kit.PendingText(*w.Pending))
	}
	for _, u := range w.Unknown {
		notes = append(notes, u.Code+": unknown, "+u.Detail)
	}

	for _, q := range w.Questions {
		answer := q.Question + ": " + q.Detail
		if len(q.Checks) == 0 || q.OK && !wide {
			notes = append(notes, answer)
			continue
		}

		table := kit.ChecksTable(q.Checks)
		table[0].Title = answer
		sections = append(sections, table...)
	}
	return notes, sections
}

// links returns a table of the member's connections to its peers, failing ones first. It includes the peer
// addresses to help with checking firewall rules.
func (p Page) links() output.Section {
	t := kit.Table("peer", "peer address", "round trip>", "link")
	t.Title = "links"
	t.Uncut = true

	own := p.Row(p.Name)
	if own == nil || own.Role == api.RoleRemoved {
		return t
	}
	bad := forecast.Links(p.Status.BadLinks).Of(p.Name)

	var working [][]string
	for _, peer := range p.Status.Regions {
		if peer.Name == p.Name || peer.Role == api.RoleRemoved {
			continue
		}

		outward := linkTo(*own, peer.Name)
		state := linkState(*own, peer, bad.Of(peer.Name))
		if state == "" {
			continue
		}

		roundTrip := words.Unknown
		if outward != nil && outward.Up {
			roundTrip = words.AgeOf(outward.RTTMS)
		}
		m, _ := p.Member(peer.Name)
		row := []string{peer.Name, words.Or(m.GRPCAddr), roundTrip, state}
		if state == linkWorks {
			working = append(working, row)
		} else {
			t.Rows = append(t.Rows, row)
		}
	}
	t.Rows = append(t.Rows, working...)
	return t
}

const linkWorks = "up"

// linkTo returns r's report on its connection to peer, or nil.
func linkTo(r api.Region, peer string) *api.Link {
	i := slices.IndexFunc(r.Links, func(l api.Link) bool { return l.Peer == peer })
	if i < 0 {
		return nil
	}
	return &r.Links[i]
}

// linkState describes the link between a and b, based on faults and on each end's own report. It returns ""
// if nothing is known. No link faults are recorded for a member that is down, so in that case only its peer's
// report shows the problem.
func linkState(a, b api.Region, faults forecast.Links) string {
	var down forecast.Links
	known := false
	failure := ""
	for _, ends := range [][2]api.Region{{a, b}, {b, a}} {
		from, to := ends[0], ends[1]
		link := linkTo(from, to.Name)
		known = known || link != nil
		if link != nil && !link.Up {
			down = append(down, api.BadLink{From: from.Name, To: to.Name, Down: true})
			failure = cmp.Or(failure, link.Failure)
		}
	}

	if len(faults) == 0 {
		faults = down
	}
	switch {
	case failure != "":
		return faults.Describe() + " (" + failure + ")"
	case len(faults) > 0:
		return faults.Describe()
	case known:
		return linkWorks
	}
	return ""
}

// details returns a table of the member's properties. Raft internals are included only if all is set.
func (p Page) details(m api.Member, all bool) output.Section {
	t := kit.Table("what", "value")
	add := func(what, value string) { kit.AddRow(&t, what, value) }

	r := api.Region{Role: m.Role}
	state, applied, lag, contact := words.Unknown, words.Unknown, words.Unknown, words.Unknown
	note := "the status could not be read"
	if row := p.Row(m.Name); row != nil {
		r = *row
		state = kit.StateOf(r, p.Leader)
		applied = viewmodel.Applied(r)
		lag = viewmodel.Lag(r)
		contact = viewmodel.LastContact(r)
		note = viewmodel.Note(r)
	}

	add("member", m.Name)
	add("id", words.Or(m.ID))
	add("role", doctor.Role(r))
	if m.Role == api.RoleNonVoter {
		add("holds shards", kit.YesOrNo(m.HoldShards))
	}
	add("state", state)
	if note != "" {
		add("note", note)
	}
	if r.PromotionPending != nil {
		add("promotion_pending", kit.PendingText(*r.PromotionPending))
	}

	add("applied", applied)
	add("lag", lag)
	add("last contact with the leader", contact)
	if all {
		add("term", words.CountOf(r.Term))
		add("last index", words.CountOf(r.LastIndex))
		add("durable index", words.CountOf(r.DurableIndex))
		add("commit index", words.CountOf(r.CommitIndex))
	}

	if r.Disk != nil {
		add("disk", viewmodel.Disk(*r.Disk))
	}
	add("version", kit.OrUnknown(r.Version))
	add("uptime", words.AgeOf(r.UptimeMS))
	add("http", words.Or(m.HTTPAddr))
	add("grpc", words.Or(m.GRPCAddr))
	if all {
		add("boot", words.Count(m.BootEpoch))
		add("incarnation", words.Or(m.Incarnation))
		add("capabilities", words.Or(strings.Join(m.Capabilities, ",")))
	}
	return t
}

// nextFor returns the health problems that concern member or the whole cluster, followed by the suggested
// next step.
func nextFor(s *api.Status, member string) []string {
	if s == nil {
		return nil
	}
	about := *s
	about.Health.Reasons = slices.DeleteFunc(slices.Clone(s.Health.Reasons), func(r api.Reason) bool { return r.Member != "" && r.Member != member })

	// Crash loops appear in the member rows rather than in Health.Reasons, so they are filtered separately.
	crashes := false
	about.Regions = slices.Clone(s.Regions)
	for i, r := range about.Regions {
		switch {
		case !doctor.Crashes(r):
		case r.Name == member:
			crashes = true
		default:
			progress := *r.Progress
			progress.Restarts = 0
			about.Regions[i].Progress = &progress
		}
	}
	if len(about.Health.Reasons) == 0 && !crashes {
		return nil
	}

	next := verdict.OfStatus(about).Next
	if next.Command == "" {
		return nil
	}
	advice := next.Text + " " + next.Command
	thisPage := []string{"tidalctl why " + words.Quote(member), "tidalctl members show " + words.Quote(member)}
	if slices.Contains(thisPage, next.Command) {
		advice = next.Action + "."
	}
	return append(doctor.Reasons(about.Health.Reasons), "next: "+advice)
}
