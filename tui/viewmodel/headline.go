package viewmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// headline answers the question that a reader came with, in one or two sentences: what is wrong, and what
// that means for writes.
func (b *builder) headline() []string {
	switch {
	case !b.Known() && b.failing == 0:
		return []string{"Connecting."}
	case !b.Known():
		return []string{b.obstacle().headline}
	case b.out.Old:
		return []string{b.obstacle().headline, "Last updated at " + b.good.At.UTC().Format("15:04:05Z") + "."}
	}
	st := b.good.Status
	q := st.Quorum
	switch {
	case st.Term < b.newestTerm:
		return []string{fmt.Sprintf("%s was left behind in term %d.", st.Observer, st.Term), "Ask another member."}
	case q.Voters == 0:
		return []string{"The cluster has not been initialized yet."}
	case b.verdict.Next.Code == api.ReasonOtherCluster, b.verdict.Next.Code == api.ReasonSplitHistory:
		return []string{"There is a second cluster.", "Clients may get the wrong data."}
	case b.verdict.MinorityView && !refusedByAll(st):
		return []string{"Writes have stopped here.", fmt.Sprintf("%d of %d voters are up; others may be working.", q.Up, q.Voters)}
	case q.Up < q.Needed:
		return []string{"Writes have stopped.", fmt.Sprintf("%d of %d voters are up, %d are needed.", q.Up, q.Voters, q.Needed)}
	case b.successor() != "":
		return []string{"Leadership is moving to " + b.successor() + ".", "Writes pause briefly."}
	case st.Leader == nil:
		return []string{"There is no leader.", "Writes wait for an election."}
	}

	c, names := b.worstOf(true)
	others, _ := b.worstOf(false)
	if c > doctor.Well && onlyNonVoters(st) && others <= max(doctor.Well, min(c, doctor.Drilled)) {
		return b.nonVoterHeadline(c, names)
	}
	if trouble := b.trouble(); trouble != "" {
		return []string{trouble, b.outlook()}
	}

	b.out.isAllClear = true
	if len(st.Drains) > 0 {
		return []string{st.Drains[0].Text() + ".", b.outlook()}
	}
	return []string{allClear(st), b.outlook()}
}

// withDuration adds to a critical headline for how long that has been so.
func (b *builder) withDuration(headline []string) []string {
	if b.out.Severity != Crit || b.out.Old || !b.Known() {
		return headline
	}

	duration := b.criticalFor()
	if duration == "" {
		return headline
	}

	// The duration belongs to the outage, whose cause may be older or newer.
	i := max(slices.IndexFunc(headline, func(sentence string) bool { return strings.HasPrefix(sentence, "Writes have stopped") }), 0)
	headline[i] = strings.TrimSuffix(headline[i], ".") + " for " + duration + "."
	return headline
}

// criticalFor returns how long the cluster has been critical, or "" if that has only just begun. The members measure
// outages. For other problems, the console only knows how long it has seen them.
func (b *builder) criticalFor() string {
	if o := b.good.Status.Outage; o != nil {
		text := words.WholeSeconds((o.Duration() + b.age).Truncate(time.Second))
		if o.UpperBound {
			return "up to " + text
		}
		return text
	}

	seen := b.Now.Sub(b.criticalSince).Truncate(time.Second)
	switch {
	case b.criticalSince.IsZero() || seen < api.ShortestOutage:
		return ""
	case b.sawCriticalBegin:
		return words.WholeSeconds(seen)
	}
	return "at least " + words.WholeSeconds(seen)
}

// refusedByAll reports whether every voter that does not respond refuses connections, so that its process has ended.
func refusedByAll(st *api.Status) bool {
	return !slices.ContainsFunc(st.Regions, func(r api.Region) bool {
		return r.Role == api.RoleVoter && r.Error != nil && r.Error.Code != string(reach.Refused)
	})
}

// successor returns the member to which leadership is being transferred, if that transfer is all that the status
// complains of; otherwise it returns "".
func (b *builder) successor() string {
	st := b.good.Status
	other := func(r api.Reason) bool { return r.Code != "no_leader" && r.Code != "leaders_disagree" }
	if len(st.Health.Reasons) == 0 || slices.ContainsFunc(st.Health.Reasons, other) {
		return ""
	}
	return b.journal.PendingTransfer(st.At)
}

// worstOf returns the worst condition of the non-voters, or of all other members, and the names of those that are in it.
func (b *builder) worstOf(nonVoters bool) (found doctor.Condition, names []string) {
	found = doctor.Well
	for i, r := range b.good.Status.Regions {
		if (r.Role == api.RoleNonVoter) != nonVoters {
			continue
		}

		c := b.tracks[i].now
		if c > found {
			found, names = c, nil
		}
		if c == found {
			names = append(names, r.Name)
		}
	}
	return found, names
}

// nonVoterHeadline is the headline of a cluster in which only the named non-voters have a problem, the condition c.
func (b *builder) nonVoterHeadline(c doctor.Condition, names []string) []string {
	outlook := b.outlook()
	if c >= doctor.Behind && c != doctor.Joining {
		outlook = "Only reads there are affected."
	}

	if links := b.linksBehind(c, names); links != "" {
		return []string{links, outlook}
	}
	if len(names) == 1 {
		names = []string{"Non-voter " + names[0]}
	}
	return []string{inCondition(c, names, "non-voters"), outlook}
}

// trouble says what is most wrong, leaving out the non-voters. It returns "" if nothing is.
func (b *builder) trouble() string {
	c, names := b.worstOf(false)
	if c <= doctor.Well {
		return shardsTrouble(b.good.Status)
	}
	if links := b.linksBehind(c, names); links != "" {
		return links
	}

	for _, r := range b.good.Status.Regions {
		switch {
		case len(names) > 1 || r.Name != names[0]:
		case refusesPeers(r):
			return r.Name + " fails authentication."
		case c == doctor.Slow || c == doctor.Stuck:
			return r.Name + " is " + atStage(&r) + "."
		}
	}
	return inCondition(c, names, "members")
}

// inCondition says that the named members are in a condition worse than Well. Of more than two, it has only the number
// and the plural noun.
func inCondition(c doctor.Condition, names []string, noun string) string {
	w := conditionWords[c]
	if w.headline != "" {
		return w.headline
	}
	switch len(names) {
	case 1:
		return names[0] + " " + w.one + "."
	case 2:
		return names[0] + " and " + names[1] + " " + w.many + "."
	}
	return fmt.Sprintf("%d %s %s.", len(names), noun, w.many)
}

// countShards returns the number of shards without a ready replica, and of those with only some.
func countShards(st *api.Status) (missing, short int) {
	for i, ready := range api.ReadyCopies(st.Shards) {
		switch {
		case ready == 0:
			missing++
		case ready < len(st.Shards[i].Copies):
			short++
		}
	}
	return missing, short
}

// shardsTrouble says what is wrong with the shards, while all members are well. It returns "" if nothing is.
func shardsTrouble(st *api.Status) string {
	missing, short := countShards(st)
	for _, r := range st.Health.Reasons {
		switch r.Code {
		case "shard_unavailable":
			return fmt.Sprintf("%d of %d shards are missing.", missing, len(st.Shards))
		case "shard_differs":
			return doctor.Named(r.Code).Title + "."
		case "shard_short":
			return fmt.Sprintf("%d of %d shards lack a replica.", short, len(st.Shards))
		}
	}
	switch {
	case len(st.Health.Reasons) > 0: // a reason that no row shows, possibly of a newer version
		ofVoter := slices.IndexFunc(st.Health.Reasons, func(r api.Reason) bool { return !isNonVoter(st, r.Member) })
		r := st.Health.Reasons[max(ofVoter, 0)]
		return cmp.Or(r.Member, "The cluster") + " has a problem: " + plainCode(r.Code) + "."
	case st.Health.Level != api.HealthOK:
		return "The cluster's health is " + words.Or(st.Health.Level) + "."
	}
	return ""
}

// allClear returns the headline for a healthy cluster.
func allClear(st *api.Status) string {
	missing, short := countShards(st)
	switch n := len(st.Shards); {
	case n > 0 && short > 0: // they have enough copies, and get another one
		return fmt.Sprintf("All is well: shards %d of %d, %d moving.", n-missing, n, short)
	case n > 0:
		return fmt.Sprintf("All is well: shards %d of %d.", n-missing, n)
	}
	return "All is well."
}

// outlook says how many more members can fail before writes stop or a shard has no copy.
func (b *builder) outlook() string {
	st := b.good.Status
	more := "more "
	if st.Quorum.Up == st.Quorum.Voters {
		more = ""
	}
	_, byCopies := st.LimitingCopies()
	byTime := st.Quorum.Up > st.Quorum.Needed && slices.ContainsFunc(st.Regions, func(r api.Region) bool { return late(&r) })
	noun := "member"
	if _, nonVoters := NonVoters(st); nonVoters > 0 {
		noun = "voter"
	}
	switch {
	case !b.verdict.AcceptsWrites:
		return "Writes have stopped."
	case st.Health.Level == api.HealthCritical:
		return "Some items cannot be read."
	case st.Quorum.Voters == 1:
		return "With one voter, any failure stops writes."
	case st.Quorum.Spare == 0 && byCopies:
		return "One " + more + "failure can lose a shard."
	case st.Quorum.Spare == 0 && byTime:
		return "One " + more + "failure can stall writes."
	case st.Quorum.Spare == 0:
		return "One " + more + "failure stops writes."
	case st.Quorum.Spare == 1:
		return "One " + more + noun + " can fail."
	}
	return count(st.Quorum.Spare) + " " + more + noun + "s can fail."
}

// count writes a small number as a word that begins a sentence.
func count(n int) string {
	small := strings.Fields("No One Two Three Four Five Six Seven Eight Nine")
	if n < len(small) {
		return small[n]
	}
	return fmt.Sprint(n)
}
