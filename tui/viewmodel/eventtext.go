package viewmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// line returns a report in an operator's words: it stands under the member that it is about, with names instead of
// member ids and sizes in binary units. ok is false if an operator needs no line. Unknown kinds keep their text.
func (j journal) line(r *report, st *api.Status) (e Event, ok bool) {
	e = Event{At: r.At, Member: r.Member, Text: r.Text, fact: r.Fact}
	switch r.Level {
	case "warn":
		e.Severity = Warn
	case "error":
		e.Severity = Crit
	}
	f := &r.fields
	about := func(text string) {
		e.Member, e.Text = f.Name, text
		if f.Name == "" {
			e.Member = j.nameOf(f.ID, st)
		}
	}
	switch r.Kind {
	case "state_changed":
		return e, false
	case "leader_lost", "peer_lost":
		about("")
		return e.lostBy(r.Member), !j.expected(r, st)
	case "leader_elected":
		about(fmt.Sprintf("elected leader of term %d", f.Term))
		if h := j.handover(f.Term - 1); h != nil {
			e.Text = fmt.Sprintf("leads term %d in place of %s", f.Term, h.Member)
		} else if j.transferred(f.Term-1, r.At) {
			e.Text = fmt.Sprintf("leads term %d after a planned transfer", f.Term)
		}
	case "handed_over":
		// The reason has to fit into 80 columns.
		e.Text = strings.NewReplacer("hands the leadership over to", "hands over to", ", because it has been", ":", ", because", ":").Replace(r.Text)
		e.Severity = Warn
	case "trouble_begun", "trouble_ended":
		about(strings.TrimPrefix(r.Text, f.Name+" "))
		switch silent := f.Condition == api.TroubleSilent; { // Several members may report that, each for itself.
		case silent && r.Kind == "trouble_begun":
			return e.lostBy(r.Member), true
		case silent:
			return e, j.find(r.Kind, func(x *report) bool {
				return x.fields.Name == f.Name && x.At.Before(r.At) && r.At.Sub(x.At) < oneLoss
			}) == nil
		}
	case "peer_connected":
		e.Text = fmt.Sprintf("reaches %s again, after %s", f.Name, max(time.Second, (time.Duration(f.Duration)*time.Millisecond).Round(time.Second)))
		return e, j.endsAbsence(r)
	case "started":
		if f.Version != nil {
			e.Text = fmt.Sprintf("started, version %v", f.Version)
		}
	case "stopping":
		e.Text = "was shut down"
	case "fault_begun":
		e.Text = fmt.Sprintf("drill fault %s began, for %s at most", f.ID, time.Duration(f.Duration)*time.Millisecond)
	case "fault_ended":
		e.Text = fmt.Sprintf("drill fault %s is over", f.ID)
	case "joined":
		e.Text = fmt.Sprintf("joined with %s of data from %s", words.Bytes(f.Bytes), j.nameOf(f.From, st))
	case "installed":
		e.Text = fmt.Sprintf("reseeded with %s from %s", words.Bytes(f.Bytes), j.nameOf(f.From, st))
	case "reseed_required":
		if f.Reason == "operator" {
			e.Text, e.Severity = "gets new data, as requested", Info
		} else if f.Reason != "" {
			e.Text = "needs new data: " + plainCode(f.Reason)
		}
	case "member_added":
		about("was added as a " + RoleName(cmp.Or(f.Role, api.RoleLearner))) // An earlier version names no role.
		if f.Replaces != "" && f.Replaces != "0" {
			e.Text += ", to replace " + j.nameOf(f.Replaces, st)
		}
	case "member_promoted":
		about("became a voter")
	case "member_demoted":
		about("became a non-voter")
	case "member_removed":
		about("was removed")
	case "learner_expired":
		about("was removed because it never connected")
	case "removal_given_up":
		about("has not confirmed its removal")
	case "removed":
		e.Text, e.Severity = "confirmed its removal", Info
	case "recovered":
		e.Text = "the cluster was recovered from its disk, without " + list(f.Lost, 3)
	case "operation_started":
		what := strings.TrimSpace(f.Verb + " " + f.Name)
		if st != nil && slices.ContainsFunc(st.Regions, func(m api.Region) bool { return m.Name == f.Name }) {
			e.Member, what = f.Name, f.Verb
		}
		if what == "promote" {
			what = "transfer of leadership"
		}
		e.Text = what + " requested"
		if r.KeyName != "" {
			e.Text += " by " + r.KeyName
		}
	}
	return e, true
}
