package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// narration words the records that each make a line of their own.
type narration struct {
	status *api.Status // may be nil

	names      map[ident.MemberID]string
	elections  map[string]journal.LeaderElected // the record with a reason, by its deduplication key
	operations operations
	outcomes   map[string]string // see lastOutcomes

	told      map[string]bool      // the keys of the lines so far
	shutdowns map[string]time.Time // when each member was last shut down, until it starts again
}

// factLines returns the lines for all records but those about contact, outages and failed writes.
func (l Log) factLines(st *api.Status) (lines []Line) {
	n := narration{
		status: st, names: l.names(st), elections: l.elections(), operations: l.operations(), outcomes: l.lastOutcomes(),
		told: map[string]bool{}, shutdowns: map[string]time.Time{},
	}

	for _, r := range l.records {
		line, isShown := n.line(r)
		if isShown && !n.told[line.Key] {
			n.told[line.Key] = true
			lines = append(lines, line)
		}
	}
	return lines
}

// names returns the names of the members by id, including those that have been removed.
func (l Log) names(st *api.Status) map[ident.MemberID]string {
	names := map[ident.MemberID]string{}
	for _, r := range l.records {
		switch f := r.fact.(type) {
		case journal.PeerConnected:
			names[f.ID] = cmp.Or(f.Name, names[f.ID])
		case journal.MemberRemoved:
			names[f.ID] = f.Name
		}
	}

	if st != nil {
		for _, region := range st.Regions {
			if id, err := ident.ParseMemberID(region.ID); err == nil {
				names[id] = region.Name
			}
		}
	}
	return names
}

// elections returns one record with a reason for each term that has one. A member that misses the new leader's first
// messages records the term without its reason.
func (l Log) elections() map[string]journal.LeaderElected {
	elections := map[string]journal.LeaderElected{}
	for _, r := range l.records {
		if f, ok := r.fact.(journal.LeaderElected); ok && f.Reason != "" {
			elections[f.Same()] = f
		}
	}
	return elections
}

// nameOf returns name, or else the name of member id.
func (n *narration) nameOf(id ident.MemberID, name string) string {
	return cmp.Or(name, n.names[id], "a former member")
}

// line returns the line for r, and whether it has one. The line is listed under the member that it concerns. A kind
// that is not handled here keeps its recorded text.
func (n *narration) line(r record) (line Line, isShown bool) {
	line = r.line()
	about := func(id ident.MemberID, name, text string) {
		line.Member = n.nameOf(id, name)
		line.Text = strings.TrimPrefix(text, line.Member+" ")
	}

	switch f := r.fact.(type) {
	case journal.PeerLost, journal.PeerConnected, journal.LeaderLost, journal.OutageBegun, journal.OutageEnded,
		journal.ClusterOutage, journal.WritesTimedOut, journal.WritesFailed:
		return line, false

	case journal.LeaderElected:
		why := cmp.Or(n.elections[f.Same()], f)
		about(f.ID, f.Name, fmt.Sprintf("leads term %d%s", f.Term, why.Why()))
		if why.Reason == api.SuccessionElection {
			line.Text = fmt.Sprintf("elected leader of term %d", f.Term)
		}
		line.Key = f.Same()
		line.topic = r.Kind + "/" + line.Member + "/" + why.Reason
		return line, !f.Earlier
	case journal.HandedOver:
		// The reason has to fit into 80 columns.
		line.Text = strings.NewReplacer("hands the leadership over to", "hands over to", ", because it has been", ":", ", because", ":").Replace(r.Text)
		line.Level = journal.LevelWarn
		line.topic = r.Kind + "/" + line.Member

	case journal.TroubleBegun:
		about(f.ID, f.Name, r.Text)
		line.topic = r.Kind + "/" + line.Member + "/" + f.Condition
		return line, contactChangeOf(r) == nil
	case journal.TroubleEnded:
		about(f.ID, f.Name, r.Text)
		line.topic = r.Kind + "/" + line.Member + "/" + f.Condition
		return line, contactChangeOf(r) == nil

	case journal.Started:
		if f.Version != "" {
			line.Text = "started, version " + f.Version
		}

		// Shutdowns are always shown, so without its start the member would appear to have stayed down.
		if _, wasShutDown := n.shutdowns[r.Member]; !wasShutDown {
			line.topic = r.Kind + "/" + line.Member
		}
		delete(n.shutdowns, r.Member)
	case journal.Stopping:
		line.Text = "was shut down"
		return line, n.isNewShutdown(&line)
	case journal.PeerStopping:
		about(f.ID, f.Name, "was shut down")
		return line, n.isNewShutdown(&line)

	case journal.OperationStarted:
		line.Member, line.Text = n.describeOperation(f.Op, f.Verb, f.Name)
		line.Text += " requested" + byKey(r)
		return line, !n.operations.endsAtOnce(r)
	case journal.OperationEnded:
		line.Member, line.Text = n.describeOperation(f.Op, f.Verb, f.Name)
		line.Text += byKey(r) + " " + outcomeOf(f)
		if f.State != api.OperationDone {
			line.Level = journal.LevelWarn
			return line, f.Op == "" || n.outcomes[f.Op] == line.Key
		}

	case journal.MemberAdded:
		role := strings.ReplaceAll(cmp.Or(f.Role, api.RoleLearner), "_", "-") // Earlier versions omit the role.
		about(f.ID, f.Name, "was added as a "+role)
		if f.Replaces != 0 {
			line.Text += ", to replace " + n.nameOf(f.Replaces, "")
		}
	case journal.MemberPromoted:
		about(f.ID, f.Name, "became a voter")
	case journal.MemberDemoted:
		about(f.ID, f.Name, "became a non-voter")
	case journal.MemberRemoved:
		about(f.ID, f.Name, "was removed as member "+f.ID.String())
		if f.Replaced {
			line.Text = "has replaced its previous instance, member " + f.ID.String()
		}
	case journal.LearnerExpired:
		about(f.ID, f.Name, "was removed because it never connected")
	case journal.RemovalGivenUp:
		about(f.ID, f.Name, "has not confirmed its removal as member "+f.ID.String())
		return line, !n.isMember(f.Name) // The name is now its successor's, and a lost disk cannot confirm anything.
	case journal.Removed:
		line.Text = "confirmed its removal"
		line.Level = journal.LevelInfo
	case journal.MemberDrained:
		about(f.ID, f.Name, r.Text)
	case journal.DrainEnded:
		about(f.ID, f.Name, r.Text)
		if isDue := f.UntilMS != 0 && r.At.UnixMilli() >= f.UntilMS; isDue && !f.Restarted {
			line.Text += ", because the drain has expired"
		}
	case journal.DrainCancelled:
		about(f.ID, f.Name, r.Text)

	case journal.Joined:
		line.Text = fmt.Sprintf("joined with %s of data from %s", words.Bytes(f.Bytes), n.nameOf(f.From, ""))
	case journal.Installed:
		line.Text = fmt.Sprintf("reseeded with %s from %s", words.Bytes(f.Bytes), n.nameOf(f.From, ""))
	case journal.ReseedRequired:
		if f.Reason == "operator" {
			line.Text = "is reseeding, as requested"
			line.Level = journal.LevelInfo
		} else if f.Reason != "" {
			line.Text = "needs a reseed: " + plainCode(f.Reason)
		}
	case journal.Recovered:
		line.Text = "the cluster was recovered from its disk, without " + List(f.Lost, 3)

	case journal.FaultBegun:
		line.Text = fmt.Sprintf("drill fault %s started, for up to %s", f.ID, milliseconds(f.DurationMS))
	case journal.FaultEnded:
		line.Text = fmt.Sprintf("drill fault %s is over", f.ID)

	case journal.Resumed:
		line.topic = r.Kind + "/" + r.Member
	case journal.ClockSkewed:
		line.topic = r.Kind + "/" + linkBetween(r.Member, f.Name).String()
	case journal.RequestRefused:
		line.topic = r.Kind + "/" + r.Member + "/" + string(f.Code) + "/" + r.KeyName
	case journal.DataDownloaded:
		line.topic = r.Kind + "/" + r.Member + "/" + r.KeyName
	}
	return line, true
}

// isNewShutdown reports whether line is the first report of a shutdown, which both the member and its peers record.
func (n *narration) isNewShutdown(line *Line) bool {
	const sameShutdown = 3 * time.Second

	// A peer's record has a deduplication key, which identifies the boot. The member's own record does not.
	previous, hasPrevious := n.shutdowns[line.Member]
	if hasPrevious && line.At.Sub(previous) < sameShutdown {
		n.told[line.Key] = true
		return false
	}

	n.shutdowns[line.Member] = line.At
	return true
}

// isMember reports whether the status lists a member with this name.
func (n *narration) isMember(name string) bool {
	return n.status != nil && slices.ContainsFunc(n.status.Regions, func(m api.Region) bool { return m.Name == name })
}

// plainCode turns a code into words.
func plainCode(code string) string { return strings.ReplaceAll(code, "_", " ") }
