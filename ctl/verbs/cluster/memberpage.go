package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// memberPage is the human-readable output of "members show" and "why". Sections whose source field is nil are
// omitted.
type memberPage struct {
	name   string
	leader *string
	term   uint64

	why    *api.Why
	roster []api.Member
	status *api.Status

	rowsOnly bool // a script is reading the rows, so print only the command's own table
}

// printsTable reports whether the output format is human-readable.
func printsTable(out *output.Printer) bool {
	return out.Format.Name == output.Table || out.Format.Name == output.Wide
}

// printsPage reports whether the output needs all parts of a memberPage.
func printsPage(out *output.Printer) bool { return printsTable(out) && !out.RowsOnly }

// member returns the named member's roster entry.
func (p memberPage) member(name string) (api.Member, bool) {
	i := slices.IndexFunc(p.roster, func(m api.Member) bool { return m.Name == name })
	if i < 0 {
		return api.Member{}, false
	}
	return p.roster[i], true
}

// row returns the status of a member, or nil.
func (p memberPage) row(name string) *api.Region {
	if p.status == nil {
		return nil
	}

	i := slices.IndexFunc(p.status.Regions, func(r api.Region) bool { return r.Name == name })
	if i < 0 {
		return nil
	}
	return &p.status.Regions[i]
}

// view renders the page, with findings first and details last.
func (p memberPage) view(wide bool) output.View {
	health := kit.HealthOf(p.status)
	v := kit.HealthView(health.Health, health.Quorum, p.leader, p.term)
	if p.status != nil {
		v.Level = words.Or(verdict.OfStatus(*p.status).Word())
	}

	if p.why != nil {
		v.Notes, v.Sections = p.answers(wide)
	}
	v.Notes = append(v.Notes, nextFor(p.status, p.name)...)

	if links := p.links(); len(links.Rows) > 0 && !p.rowsOnly {
		v.Sections = append(v.Sections, links)
	}
	if m, found := p.member(p.name); found {
		details := p.details(m, wide || p.rowsOnly)
		if len(v.Sections) > 0 {
			details.Title = "details"
		}
		v.Sections = append(v.Sections, details)
	}
	return v
}

// answers returns a line for each thing that the member can do, and a table of checks for each that it cannot do.
func (p memberPage) answers(wide bool) (notes []string, sections []output.Section) {
	w := *p.why
	who := fmt.Sprintf("%s, member %s, %s", w.Member, words.Or(w.ID), doctor.RoleName(w.Role))
	if w.Error != nil {
		who += ", does not respond: " + w.Error.Detail
	}
	notes = append(notes, who)
	if w.Pending != nil {
		notes = append(notes, "promotion_pending  "+pendingText(*w.Pending))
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
func (p memberPage) links() output.Section {
	t := kit.Table("peer", "peer address", "round trip>", "link")
	t.Title = "links"
	t.Uncut = true

	own := p.row(p.name)
	if own == nil || own.Role == api.RoleRemoved {
		return t
	}
	bad := forecast.Links(p.status.BadLinks).Of(p.name)

	var working [][]string
	for _, peer := range p.status.Regions {
		if peer.Name == p.name || peer.Role == api.RoleRemoved {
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
		m, _ := p.member(peer.Name)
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
func (p memberPage) details(m api.Member, all bool) output.Section {
	t := kit.Table("what", "value")
	add := func(what, value string) { kit.AddRow(&t, what, value) }

	r := api.Region{Role: m.Role}
	state, applied, lag, contact := words.Unknown, words.Unknown, words.Unknown, words.Unknown
	note := "the status could not be read"
	if row := p.row(m.Name); row != nil {
		r = *row
		state = kit.StateOf(r, p.leader)
		applied = viewmodel.Applied(r)
		lag = viewmodel.Lag(r)
		contact = viewmodel.LastContact(r)
		note = viewmodel.Note(r)
	}

	add("member", m.Name)
	add("id", words.Or(m.ID))
	add("role", doctor.Role(r))
	if m.Role == api.RoleNonVoter {
		add("holds shards", yes(m.HoldShards))
	}
	add("state", state)
	if note != "" {
		add("note", note)
	}
	if r.PromotionPending != nil {
		add("promotion_pending", pendingText(*r.PromotionPending))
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
