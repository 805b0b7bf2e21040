package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

func statusDocument(s kit.Judged) output.Document {
	return output.Document{
		Kind: "status", Value: s, Names: kit.RegionNames(s.Regions),
		View: func(wide bool) output.View { return statusView(s, wide) },
	}
}

// statusView is the status for people.
func statusView(j kit.Judged, wide bool) output.View {
	v := membersView(j, wide)
	if len(j.Backups) > 0 {
		v.Sections = append(v.Sections, backupRows(j.Backups, j.At))
	}
	return v
}

// backupRows makes the table of backup stores. Its cells are users' text, so they must not be edited as commands.
func backupRows(stores []doctor.BackupStore, at time.Time) output.Section {
	s := output.Section{Title: "Backups", Remark: true, Uncut: true}
	kit.AddColumns(&s, "store", "state", "recovery point", "served by", "note")
	for _, b := range stores {
		kit.AddRow(&s, b.Store, b.Condition(), b.Age(at), b.Server(), b.Detail)
	}
	return s
}

// membersView is the status without the backup stores. Members that disagree about the leader are shown as sides, a
// table each, and never averaged.
func membersView(j kit.Judged, wide bool) output.View {
	s := j.Status
	v := output.View{
		Level:    words.Or(j.Verdict.Word()),
		Headline: kit.Headline(s.Quorum, s.Leader, s.Term),
		Notes:    doctor.Reasons(s.Health.Reasons),
	}
	for _, f := range j.Verdict.Failed {
		// In an unhealthy cluster, the checks repeat the reasons. But no member can report a failed client address.
		if j.Verdict.Healthy || f.Check == doctor.ClientAccess {
			v.Notes = append(v.Notes, doctor.Reasons([]api.Reason{{Code: f.Check, Member: strings.Join(f.Members, ", "), Detail: f.Detail}})...)
		}
	}
	for _, r := range s.Regions {
		if queued := doctor.QueuedText(r); queued != "" && !j.Verdict.Healthy {
			v.Notes = append(v.Notes, "writes_queued  "+queued)
		}
	}
	for _, d := range s.Drains {
		v.Notes = append(v.Notes, fmt.Sprintf("%s since %s; it counts as down until it has restarted, or until %s", d.Text(), d.Since.Format("15:04:05Z"), d.ExpiresAt.Format("15:04:05Z")))
	}
	if f := doctor.RequestErrors(s); f.Bad() {
		v.Notes = append(v.Notes, f.Claim()+" See: "+f.Command, f.Detail)
	}
	if j.Verdict.MinorityView {
		v.Notes = append(v.Notes, "this is the view of the members that respond; the others are a majority, and may be working")
	}
	if s.RelayLogAgeMS != nil {
		v.Notes = append(v.Notes, fmt.Sprintf("the leader's last known index is %s, from %s ago", words.CountOf(s.RelayLogLen), words.AgeOf(s.RelayLogAgeMS)))
	}
	if s.Settling != nil {
		v.Notes = append(v.Notes, kit.SettlingText(*s.Settling))
	}
	if serving, all := viewmodel.NonVoters(&s); all > 0 {
		v.Notes = append(v.Notes, fmt.Sprintf("non-voters  %d of %d serve current reads; they do not count towards quorum", serving, all))
	}
	if len(s.Shards) > 0 {
		v.Notes = append(v.Notes, shardsNote(s.Shards))
	}
	if copies, limits := s.LimitingCopies(); limits {
		v.Notes = append(v.Notes, fmt.Sprintf("can lose %d: the log can lose %d, but %s", s.Quorum.Spare, s.Quorum.Up-s.Quorum.Needed, words.ShardCopies(copies)))
	}
	for _, t := range s.Tombstones {
		// The advice says what to do, but a member that has not heard of its removal may still be queueing writes.
		if t.Acked || t.Notified && slices.Contains(j.Verdict.Next.Members, t.Name) {
			continue
		}
		v.Notes = append(v.Notes, fmt.Sprintf("removed  %s, member %s: %s", t.Name, t.ID, tombstoneText(t, s)))
	}
	v.Notes = append(v.Notes, rankedNotes(j.Verdict.Steps)...)
	if next := j.Verdict.Next; next.Command != "" {
		v.Notes = append(v.Notes, "next: "+next.Text+" "+next.Command)
		if next.Runbook != "" && next.IfGone != "" && next.IfGone != next.Command && j.Verdict.AcceptsWrites {
			v.Notes = append(v.Notes, "only if it is gone for good: "+next.IfGone)
		}
	}
	v.Notes = append(v.Notes, "seen from "+words.Or(s.Observer)+", cluster "+words.Or(s.ClusterID)+", last index "+words.CountOf(s.RelayLogLen))
	if len(s.Views) == 0 {
		v.Sections = []output.Section{memberRows("", s.Regions, s.Leader, s.At, wide)}
		return v
	}
	if !s.Consistent {
		v.Headline = doctor.Voters(s.Quorum) + "  members disagree about the leader"
	}
	rest := slices.Clone(s.Regions)
	for _, side := range s.Views {
		var rows []api.Region
		rest = slices.DeleteFunc(rest, func(r api.Region) bool {
			if !slices.Contains(side.Members, r.Name) {
				return false
			}
			rows = append(rows, r)
			return true
		})
		title := fmt.Sprintf("side of %s, term %d: %d of %d members", leaderName(side.Leader), side.Term, len(rows), len(s.Regions))
		v.Sections = append(v.Sections, memberRows(title, rows, s.Leader, s.At, wide))
	}
	if len(rest) > 0 {
		v.Sections = append(v.Sections, memberRows("on neither side", rest, s.Leader, s.At, wide))
	}
	return v
}

// rankedNotes lists the steps with their gains if there are several. Otherwise "next" says it all.
func rankedNotes(steps []verdict.RankedAdvice) (notes []string) {
	if len(steps) < 2 {
		return nil
	}
	for i, step := range steps {
		notes = append(notes, fmt.Sprintf("step %d: %s.", i+1, step.Brief()))
	}
	return notes
}

// tombstoneText describes how far the notification of a removed member got.
func tombstoneText(t api.Tombstone, s api.Status) string {
	responds := slices.ContainsFunc(s.Addresses, func(a api.AddressTest) bool { return a.Responder == t.Name })
	hasSuccessor := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == t.Name && r.ID != t.ID })

	switch {
	case responds && !hasSuccessor && !t.Notified:
		return "the cluster cannot reach it, but this machine can; if it still has its old data, rescue any queued ack=local writes and stop it, " +
			"because any other writes that it accepts will be lost"
	case t.Expired:
		return "expired, because it never connected"
	case hasSuccessor && !t.Notified:
		return "another member has its name now; if its old disk still exists, keep it until you have rescued any queued ack=local writes"
	case t.Notified:
		return "it has received the notice, but has not confirmed it yet"
	}
	return "it has not received the notice, because it does not respond; if its disk still exists, keep it until you have rescued any queued ack=local writes"
}

func leaderName(leader *string) string {
	if leader == nil {
		return "no leader"
	}
	return *leader
}

// memberRows makes the table of members of a cluster with a leader at a given time, in the given order. NOTE is the last column, because a
// narrow terminal cuts that one.
func memberRows(title string, regions []api.Region, leader *string, at time.Time, wide bool) output.Section {
	s := kit.AdviceTable("member", "role", "state", "applied>", "lag>", "contact>")
	s.Title = title
	if wide {
		kit.AddColumns(&s, "id>", "term>", "last>", "durable>", "commit>", "took>", "uptime>", "boot>", "version", "http", "grpc")
	}
	kit.AddColumns(&s, "note")
	for _, r := range regions {
		row := []string{words.Or(r.Name), doctor.Role(r), kit.StateOf(r, leader), viewmodel.Applied(r), viewmodel.Lag(r), viewmodel.LastContact(r)}
		if wide {
			row = append(row, words.Or(r.ID), words.CountOf(r.Term), words.CountOf(r.LastIndex), words.CountOf(r.DurableIndex), words.CountOf(r.CommitIndex),
				words.AgeOf(r.TookMS), words.AgeOf(r.UptimeMS), words.CountOf(r.BootEpoch), kit.OrUnknown(r.Version), words.Or(r.HTTPAddr), words.Or(r.GRPCAddr))
		}
		note := viewmodel.Note(r)
		if seen := viewmodel.Seen(r, at); seen != "" {
			note = seen + "; " + note
		}
		kit.AddRow(&s, append(row, note)...)
	}
	return s
}
