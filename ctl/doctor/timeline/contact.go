package timeline

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const (
	// oneLine is the window within which one member's links share a line, which has the time of the first.
	oneLine = 1500 * time.Millisecond

	// oneLoss is how long the ends of a link may take to notice the same loss.
	oneLoss = 5 * time.Second

	// sameAbsence is how much the durations of the reconnections on one line may differ.
	sameAbsence = 2 * time.Second
)

// link is an unordered pair of members. A loss of contact is mutual, so it can be listed under either of them.
type link struct{ first, second string }

func linkBetween(a, b string) link { return link{min(a, b), max(a, b)} }

func (l link) String() string { return l.first + "/" + l.second }

// contactChange is one member's record that it has lost or regained contact with a peer.
type contactChange struct {
	record
	peer     string
	lost     bool
	expected bool          // the loss was announced, or this is the first connection since a start
	absence  time.Duration // how long the contact was lost, if it is regained
}

// contactChangeOf returns the change in r, or nil if r is about something else.
func contactChangeOf(r record) *contactChange {
	switch f := r.fact.(type) {
	case journal.PeerLost:
		return &contactChange{record: r, peer: f.Name, lost: true, expected: f.Expected || f.Name == ""}
	case journal.PeerConnected:
		return &contactChange{record: r, peer: f.Name, expected: f.DurationMS == 0 || f.Name == "", absence: milliseconds(f.DurationMS)}
	case journal.TroubleBegun:
		if f.Condition == api.TroubleSilent {
			return &contactChange{record: r, peer: f.Name, lost: true}
		}
	case journal.TroubleEnded:
		if f.Condition == api.TroubleSilent && f.Times <= 1 && !f.Several {
			return &contactChange{record: r, peer: f.Name, absence: milliseconds(f.DurationMS)}
		}
	}
	return nil
}

// contactChanges returns the result of contactChangeOf for each record.
func (l Log) contactChanges() []*contactChange {
	// Earlier versions do not mark a loss as expected, but they do record the peer's announcement before it.
	type direction struct{ observer, peer string }
	announced := map[direction]bool{}

	changes := make([]*contactChange, len(l.records))
	for i, r := range l.records {
		if f, ok := r.fact.(journal.PeerStopping); ok {
			announced[direction{r.Member, f.Name}] = true
		}

		if change := contactChangeOf(r); change != nil {
			d := direction{r.Member, change.peer}
			change.expected = change.expected || change.lost && announced[d]
			delete(announced, d)
			changes[i] = change
		}
	}
	return changes
}

// interruption is the latest loss of contact on a link. Each end may record it, and its end, in more than one way.
type interruption struct {
	reports     []string // the members and event kinds that have recorded the loss
	listedUnder string
	isTold      bool
	isOver      bool
	endIsTold   bool
}

// contacts words the records about lost and regained contact, including contact with the leader.
type contacts struct {
	losses []contactChange // the unexpected ones, oldest first
	links  map[link]*interruption

	lines    []Line
	open     map[string]openLine // each member's latest line
	resigned map[uint64]bool     // the terms whose leader has stepped down
}

// openLine is a line to which further links may be added.
type openLine struct {
	index   int
	lost    bool
	absence time.Duration
}

// contactLines returns the lines about lost and regained contact. st may be nil.
func (l Log) contactLines(st *api.Status) []Line {
	c := contacts{links: map[link]*interruption{}, open: map[string]openLine{}, resigned: map[uint64]bool{}}
	changes := l.contactChanges()
	for _, change := range changes {
		if change != nil && change.lost && !change.expected {
			c.losses = append(c.losses, *change)
		}
	}

	for i, r := range l.records {
		if f, ok := r.fact.(journal.LeaderLost); ok {
			c.loseLeader(r, f)
		}

		switch change := changes[i]; {
		case change == nil:
		case change.lost:
			c.lose(*change)
		default:
			c.regain(*change)
		}
	}

	for i := range c.lines {
		if line := &c.lines[i]; line.Level == journal.LevelWarn && isCutOffVoter(*line, st) {
			line.Level = journal.LevelError
		}
	}
	return c.lines
}

// isCutOffVoter reports whether the line of a loss is about a voter that has lost several members, or all there are.
func isCutOffVoter(line Line, st *api.Status) bool {
	if st == nil || len(line.peers) == 0 {
		return len(line.peers) > 1
	}

	isNonVoter := slices.ContainsFunc(st.Regions, func(m api.Region) bool { return m.Name == line.Member && m.Role == api.RoleNonVoter })
	return !isNonVoter && len(line.peers) >= min(2, len(st.Regions)-1)
}

// loseLeader adds the line for a member that no longer has a leader, unless another line already explains that.
func (c *contacts) loseLeader(r record, f journal.LeaderLost) {
	line := r.line()
	line.topic = r.Kind + "/" + r.Member

	known := c.links[linkBetween(r.Member, f.Name)]
	hasLostContact := known != nil && !known.isOver

	switch {
	case f.Superseded: // The next term has its own line.
		return
	case f.Own || f.Name == r.Member:
		c.resigned[f.Term] = true
		line.Text = fmt.Sprintf("stepped down as the leader of term %d", f.Term)
	case hasLostContact || c.resigned[f.Term] || f.Name == "":
		return
	default:
		line.Text = "lost its leader, " + f.Name
	}
	c.lines = append(c.lines, line)
}

// lose handles a loss of contact, and adds it to a line unless it is a duplicate or was expected.
func (c *contacts) lose(change contactChange) {
	between := linkBetween(change.Member, change.peer)
	report := change.Member + "/" + change.Kind

	// If a member repeats its report, the record of the reconnection in between is missing.
	if known := c.links[between]; known != nil && !known.isOver && !slices.Contains(known.reports, report) {
		known.reports = append(known.reports, report)
		if known.isTold || change.expected {
			return
		}
	}

	// Listing the link under the end that more members have lost puts all of an isolated member's links on one line.
	member := change.peer
	if c.timesLost(change.Member, change.At) > c.timesLost(change.peer, change.At) {
		member = change.Member
	}

	c.links[between] = &interruption{reports: []string{report}, listedUnder: member, isTold: !change.expected}
	if !change.expected {
		c.add(member, change)
	}
}

// timesLost returns how many members have lost contact with member around the given time.
func (c *contacts) timesLost(member string, at time.Time) int {
	first := sort.Search(len(c.losses), func(i int) bool { return at.Sub(c.losses[i].At) <= oneLoss })

	observers := map[string]bool{}
	for _, loss := range c.losses[first:] {
		if loss.At.Sub(at) > oneLoss {
			break
		}
		if loss.peer == member {
			observers[loss.Member] = true
		}
	}
	return len(observers)
}

// regain handles a reconnection, and adds it to a line unless it is a duplicate or was expected.
func (c *contacts) regain(change contactChange) {
	between := linkBetween(change.Member, change.peer)
	known := c.links[between]
	if known == nil {
		known = &interruption{listedUnder: change.peer}
		c.links[between] = known
	}

	known.isOver = true
	if !change.expected && !known.endIsTold {
		known.endIsTold = true
		c.add(known.listedUnder, change)
	}
}

// add lists change under member, which is one end of its link. It extends that member's latest line if possible.
func (c *contacts) add(member string, change contactChange) {
	peer := change.peer
	if member == peer {
		peer = change.Member
	}

	open, hasOpen := c.open[member]
	isAlike := hasOpen && open.lost == change.lost && (open.absence-change.absence).Abs() <= sameAbsence
	extends := isAlike && change.At.Sub(c.lines[open.index].At) < oneLine && !slices.Contains(c.lines[open.index].peers, peer)
	if !extends {
		open = openLine{index: len(c.lines), lost: change.lost, absence: change.absence}
		c.open[member] = open
		c.lines = append(c.lines, change.line())
	}

	line := &c.lines[open.index]
	line.Member = member
	line.peers = append(line.peers, peer)
	slices.Sort(line.peers)

	if change.lost {
		line.Level = journal.LevelWarn
		line.Text = "lost contact with " + describePeers(line.peers)
	} else {
		line.Level = journal.LevelInfo
		line.Text = fmt.Sprintf("regained contact with %s after %s", describePeers(line.peers), lasted(open.absence))
	}

	// Either end of a single link may be the first to report it.
	subject := member
	if len(line.peers) == 1 {
		subject = linkBetween(member, peer).String()
	}
	line.topic = fmt.Sprint("contact/", change.lost, "/", subject)
}

func describePeers(peers []string) string {
	if len(peers) > 2 {
		return fmt.Sprintf("%d members", len(peers))
	}
	return strings.Join(peers, " and ")
}
