package verdict

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// Faults returns the injected faults that are active on any member.
func Faults(s *api.Status) (all []api.Fault) {
	for _, r := range s.Regions {
		all = append(all, r.Faults...)
	}
	return all
}

// Longest returns the fault that ends last. There must be at least one.
func Longest(faults []api.Fault) api.Fault {
	return slices.MaxFunc(faults, func(a, b api.Fault) int { return cmp.Compare(a.LeftMS, b.LeftMS) })
}

// drillFault finds the injected fault that expires last.
func drillFault(s *situation) *found {
	faults := Faults(&s.Status)
	if len(faults) == 0 {
		return nil
	}
	f := Longest(faults)
	left := time.Duration(f.LeftMS) * time.Millisecond
	return &found{members: []string{f.Member}, value: words.WholeSeconds(left.Truncate(time.Second)), within: max(left, time.Second), command: "tidalctl heal " + words.Quote(f.ID)}
}

// secondCluster finds the members of the cluster that was created by mistake. The value is the id of the original one.
func secondCluster(s *situation) *found {
	var others []string
	for _, r := range s.Regions {
		if r.Identity == nil {
			continue
		}
		for _, other := range r.Identity.Others {
			if other.Original {
				return &found{members: s.members(not(failsWith("wrong_member"))), value: other.ClusterID}
			}
			if !slices.Contains(others, other.Member) {
				others = append(others, other.Member)
			}
		}
	}
	return when(len(others) > 0, &found{members: others, value: s.ClusterID})
}

// splitHistory finds a split brain after a recovery. The side that was given up sees only that a voter is silent, and that a
// backup store is ahead of it. The usual cure for that voter would stop this side before its writes are saved.
func splitHistory(s *situation) *found {
	if s.Health.Has(api.ReasonSplitHistory) {
		return &found{}
	}

	isAhead := func(agent api.BackupOffer) bool {
		return slices.ContainsFunc(agent.Stores, func(store api.StoreOffer) bool { return store.Ahead })
	}
	f := when(slices.ContainsFunc(s.BackupAgents(), isAhead), among(s.voters(silent)))
	if f != nil {
		f.action = "{member} may have diverged; back up to a new store before you reconnect it"
	}
	return f
}

// awaitedCluster finds members with empty disks that have not reached their existing cluster. If a member of
// that cluster has contacted them, the suggested command queries it.
func awaitedCluster(s *situation) (f *found) {
	for _, r := range s.Regions {
		if s.ClusterID != "" || r.Identity == nil || !r.Identity.AwaitsCluster() {
			continue
		}
		f = &found{members: s.members(), command: "tidalctl --endpoint " + words.OtherEndpoint(scheme(r)+r.HTTPAddr) + " status"}
		if len(r.Identity.Callers) > 0 {
			f.command = "tidalctl --endpoint " + words.Quote(scheme(r)+r.Identity.Callers[0]) + " status"
			break
		}
	}
	return f
}

// silentWithData finds the members that do not respond while the others wait for their cluster with empty disks, unless a
// member with data has contacted those.
func silentWithData(s *situation) *found {
	wasCalled := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Identity != nil && len(r.Identity.Callers) > 0 })
	return when(awaitedCluster(s) != nil && !wasCalled, among(s.members(silent)))
}

// unpermittedCluster finds members that only lack permission to bootstrap: all of them respond with empty
// disks, and no member with data has contacted them.
func unpermittedCluster(s *situation) *found {
	knowsNoCluster := func(_ *situation, r api.Region) bool { return r.Identity != nil && r.Identity.Awaited == "" }
	joinsOnly := func(_ *situation, r api.Region) bool { return r.Identity.JoinsOnly && r.Identity.Declared }
	if s.ClusterID != "" || len(s.members(not(knowsNoCluster))) > 0 {
		return nil
	}
	return among(s.members(joinsOnly))
}

// lostVolumes is unpermittedCluster for members whose marker shows that their cluster has existed.
func lostVolumes(s *situation) *found {
	hasMarker := func(_ *situation, r api.Region) bool { return r.Identity != nil && r.Identity.Marker != "" }
	return when(len(s.members(hasMarker)) > 0, unpermittedCluster(s))
}

// loopbackBesideOthers finds voters with a loopback address while all other voters are waiting for them with
// empty disks. The value is the first such address.
func loopbackBesideOthers(s *situation) *found {
	onLoopback := func(_ *situation, r api.Region) bool { return reach.IsLoopback(r.GRPCAddr) }
	isVoter := func(_ *situation, r api.Region) bool { return r.Role == api.RoleVoter }
	waits := func(s *situation, r api.Region) bool {
		return r.Reachable && r.Identity != nil && (s.ClusterID == "" || r.Identity.Awaited != "")
	}
	others := s.voters(not(onLoopback))
	allOthersWait := len(others) > 0 && len(s.members(isVoter, not(onLoopback), waits)) == len(others)
	if s.Leader != nil || s.starting() || !allOthersWait {
		return nil
	}

	// A response to another member shows that the address works. The observer responds to itself at any address.
	unproven := func(s *situation, r api.Region) bool { return !r.Reachable || r.Name == s.Observer }
	f := among(s.members(isVoter, onLoopback, unproven))
	if f != nil {
		f.value = s.row(f.members[0]).GRPCAddr
	}
	return f
}

// needlessLearner finds a learner that does not respond, and has the name of a voter that does. The value is its id.
func needlessLearner(s *situation) *found {
	for _, r := range s.concerned {
		if r.Role == api.RoleLearner && !r.Reachable && s.row(r.Name).Reachable && s.row(r.Name).Role == api.RoleVoter {
			return &found{members: []string{r.Name}, value: r.ID}
		}
	}
	return nil
}

// scheme returns the URL prefix for r's cluster, depending on whether it uses TLS.
func scheme(r api.Region) string {
	if r.Upkeep != nil && r.Upkeep.CertificateExpiresAt != nil {
		return "https://"
	}
	return "http://"
}

// silentMajority finds the unreachable voters if quorum is lost without them. It sets late once the voters
// that have been down for a minute are enough to break quorum.
func silentMajority(s *situation) *found {
	f := when(s.outvoted(silent, lost) && len(s.members(refusesKey)) == 0, among(s.voters(silent)))
	if f != nil {
		f.late = s.outvoted(lost, func(s *situation, r api.Region) bool { return silent(s, r) && s.absence(r) >= restartTime })
		s.nameCures(f)
	}
	return f
}

// nameCures gives each of f's silent members its own cure. Those that are known to be stopped come first, because starting
// them is certain to help.
func (s *situation) nameCures(f *found) {
	var down, unresponsive []string
	for _, name := range f.members {
		if slices.Contains(s.members(stopped), name) {
			down = append(down, name)
		} else {
			unresponsive = append(unresponsive, name)
		}
	}

	switch {
	case len(down) == 0:
		return
	case len(unresponsive) == 0:
		f.action = "Start tidald on {members}"
	default:
		f.action = "Start tidald on " + list(down) + ". Restart " + list(unresponsive) + ", or repair the network"
	}

	// The first member is the one that IfGone would remove.
	if !f.late {
		f.members = slices.Concat(down, unresponsive)
	}
}

// lostMajority finds the voters that have lost their data, if there can be no quorum without them.
func lostMajority(s *situation) *found {
	// A recovery abandons every unreachable member, so repair those first.
	for _, outOfReach := range []property{refusesKey, silent, disconnected, tooOld} {
		if len(s.members(outOfReach)) > 0 {
			return nil
		}
	}

	f := when(s.outvoted(lost), among(s.voters(lost)))
	if moved := s.voters(lostFiles); f != nil && len(moved) > 0 {
		f.action = "Files are missing on " + list(moved) + ". Move them back and restart"
		f.lead = "If they are lost:"
	}
	return f
}

// isForked reports whether r has committed entries that the leader lacks.
func isForked(_ *situation, r api.Region) bool {
	return r.Quarantine != nil && r.Quarantine.Cause == api.CauseForked
}

// unusableDisks finds the members that cannot recover with their data directories as they are.
func unusableDisks(s *situation) *found {
	f := among(s.members(endsWith(api.EndsWithReplacement)))
	if f != nil && s.row(f.members[0]).HasLostFiles() {
		f.action = "Files are missing on {member}. Move them back, or restart it empty"
	}
	return f
}

// reseeding finds the quarantined members that no earlier remedy covers, and that therefore repair themselves.
func reseeding(s *situation) *found {
	f := among(s.members(because(api.ReasonQuarantined)))
	if f != nil && s.Leader == nil {
		f.action = "{member} is quarantined, and will reseed once there is a leader"
	}
	return f
}

// absentees finds the members that have been unreachable for longer than a restart takes. It sets late once
// the first has been down for goneTime. Members that went down more recently are appended, so that the advice
// shows how many are missing.
func absentees(s *situation) *found {
	f := among(s.members(silent, not(restarting), not(drained)))
	if f != nil {
		f.late = s.absence(s.row(f.members[0])) >= goneTime
		for _, name := range s.members(restarting, not(drained)) {
			if !slices.Contains(f.members, name) { // A member and its replacement share a name.
				f.members = append(f.members, name)
			}
		}
		s.nameCures(f)
	}
	return f
}

// givenUp finds the members whose removal has left fewer than three voters, as happens in a recovery. Members that
// were removed before that are not missing. The value is a seed URL for rejoining.
func givenUp(s *situation) *found {
	const wantedVoters = 3

	newestFirst := slices.Clone(s.Tombstones)
	slices.SortStableFunc(newestFirst, func(a, b api.Tombstone) int { return b.RemovedAt.Compare(a.RemovedAt) })

	var names []string
	var lastRemoval time.Time
	for _, t := range newestFirst {
		absent := s.row(t.Name).Name == "" || s.row(t.Name).Role == api.RoleRemoved // The console adds a row for each tombstone.
		if t.Expired || !absent || slices.Contains(names, t.Name) {
			continue
		}

		// A recovery removes all its members at the same time, and they are listed together.
		hasEnough := s.Quorum.Voters+len(names) >= wantedVoters
		if hasEnough && !t.RemovedAt.Equal(lastRemoval) {
			break
		}
		names = append(names, t.Name)
		lastRemoval = t.RemovedAt
	}

	seed := s.row(s.Observer)
	return when(s.Quorum.Voters < wantedVoters && len(names) > 0, &found{members: names, value: scheme(seed) + seed.HTTPAddr})
}

// wrongKey finds the members that refuse the observer. Unless other voters accept it and form a majority with it, the observer
// may have the wrong key itself.
func wrongKey(s *situation) *found {
	names := s.members(refusesKey)
	if len(names) == 0 {
		return refusedLinks(s)
	}

	accepting := s.voters(func(_ *situation, r api.Region) bool { return r.Reachable })
	if min(s.Quorum.Up, len(accepting)) < max(s.Quorum.Needed, 2) {
		names = append(names, s.Observer)
	}
	return &found{members: names}
}

// refusedLinks finds authentication failures on any member's peer connections. A member that has missed a new
// key or CA can still reach all the others, so it sees no rejection when it is the observer.
func refusedLinks(s *situation) *found {
	var names []string
	for _, caller := range s.Regions {
		var refusing []string
		accepting := 1 // The caller counts for its own side.
		for _, l := range caller.Links {
			switch {
			case l.Up && !s.isRefusedAnew(caller.Name, l.Peer):
				accepting++
			case l.Up, isRefusal(l.Failure):
				refusing = append(refusing, l.Peer)
			}
		}

		names = append(names, refusing...)
		if len(refusing) > 0 && accepting < max(s.Quorum.Needed, 2) {
			names = append(names, caller.Name)
		}
	}

	isSuspect := func(_ *situation, r api.Region) bool { return slices.Contains(names, r.Name) }
	if len(s.members(isSuspect)) == 0 {
		return nil
	}

	// Even if only the voters are of concern, the key that is wrong may be that of a non-voter at the other end.
	return among(s.about(s.Regions).members(isSuspect))
}

// isRefusal reports whether a connection has failed because of a key or a certificate.
func isRefusal(failure string) bool {
	return failure == api.RowUnauthenticated || failure == string(reach.TLS)
}

// isRefusedAnew reports whether a link is broken because new requests are refused, although its old stream is still open.
func (s *situation) isRefusedAnew(from, to string) bool {
	return slices.ContainsFunc(s.links(), func(l api.BadLink) bool {
		return l.From == from && l.To == to && l.Broken() && isRefusal(l.NewFailure)
	})
}

// tlsDiffers finds the members with which the observer has no TLS connection. The value is the cause for the first of them.
func tlsDiffers(s *situation) *found {
	f := among(s.members(failsTLS))
	if f != nil {
		f.value = s.first(failsTLS).Error.Detail
	}
	return f
}

// keptData finds a member whose full disk still holds data from an earlier quarantine or restore.
func keptData(s *situation) *found {
	for _, name := range s.members(full) {
		var bytes int64
		for _, k := range s.row(name).Kept {
			bytes += k.Bytes
		}
		if bytes > 0 {
			return &found{members: []string{name}, value: words.Bytes(bytes)}
		}
	}
	return nil
}

// lackOfRoom finds the members that need space. The value is what the first one needs.
func lackOfRoom(s *situation) *found {
	f := among(s.members(full))
	if f == nil {
		return nil
	}
	r := s.first(full)
	var need uint64
	if r.Disk != nil {
		need = r.Disk.NeedBytes
	}
	if r.Reseed != nil {
		need = max(need, r.Reseed.NeedBytes)
	}
	f.value = "more"
	if need > 0 {
		f.value = words.Bytes(int64(need))
	}
	if s.rejectsDeletions() {
		f.action = "{member} needs {value} free disk space. Add space; even deletions are rejected"
	}
	return f
}

// rejectsDeletions reports whether the leader's disk is exhausted, or that of a voter which the quorum needs.
func (s *situation) rejectsDeletions() bool {
	isExhausted := func(_ *situation, r api.Region) bool { return r.Disk != nil && r.Disk.Exhausted }
	hasRoom := func(s *situation, r api.Region) bool { return !isExhausted(s, r) && !r.IsDown() && !lost(s, r) }

	leaderIsExhausted := s.Leader != nil && isExhausted(s, s.row(*s.Leader))
	quorumIsExhausted := len(s.voters(isExhausted)) > 0 && len(s.voters(hasRoom)) < s.Quorum.Needed
	return leaderIsExhausted || quorumIsExhausted
}

// failedDisks returns a finder for members whose disk failure matches p.
func failedDisks(p property) func(*situation) *found {
	return func(s *situation) *found {
		f := among(s.members(p))
		if f != nil && (len(f.members) > 1 || s.Leader == nil) {
			f.command = "tidalctl quarantine show"
		}
		return f
	}
}

// silentHolders finds the unreachable members that hold a shard with no ready replica. It skips shards that
// are still fully in the log, because the leader rebuilds those on other members.
func silentHolders(s *situation) *found {
	away := s.about(s.Regions).members(silent)
	for i, ready := range api.ReadyCopies(s.Shards) {
		var holders []string
		for _, c := range s.Shards[i].Copies {
			if ready == 0 && slices.Contains(away, c.Member) {
				holders = append(holders, c.Member)
			}
		}
		if len(holders) > 0 && !s.Shards[i].InLog {
			return &found{members: holders, value: strconv.Itoa(s.Shards[i].Shard)}
		}
	}
	return nil
}

// lostShard finds a shard that no member holds or is fetching. A reset loses writes, so it is not suggested
// while a member that may hold any missing shard could still return, or for a shard that can be rebuilt from
// the log. It requires a leader, because only the leader reports the latter and can reset a shard.
func lostShard(s *situation) *found {
	if s.Leader == nil {
		return nil
	}

	mayReturn := func(c api.ShardCopy) bool {
		r := s.row(c.Member)
		underWay := c.State == api.CopyFetching || c.State == api.CopyMissing && c.AppliedIndex > 0
		// A member reports no sound copy while its replica is closed, or before it has applied the placement.
		unsure := r.Quarantine != nil || r.ReseedRequired || because(api.ReasonBehind)(s, r)
		return underWay || unsure || c.State == api.CopyUnreachable && r.Name != "" || r.Reachable && doctor.Uptime(r) < restartTime
	}
	var f *found
	for i, ready := range api.ReadyCopies(s.Shards) {
		switch shard := s.Shards[i]; {
		case ready > 0, shard.InLog:
		case slices.ContainsFunc(shard.Copies, mayReturn):
			return nil
		case f == nil:
			f = &found{value: strconv.Itoa(shard.Shard)}
		}
	}
	return f
}

// warming reports whether r is unready only because its read caches are cold.
func warming(_ *situation, r api.Region) bool { return r.Warming }

// outrun reports whether a member is a learner that applies entries no faster than they are written. Waiting does not help it.
func outrun(_ *situation, r api.Region) bool {
	fallsBehind := r.CatchUp != nil && r.CatchUp.Condition == api.CatchUpFallingBehind
	return fallsBehind && r.PromotionPending != nil && r.PromotionPending.Reason == api.PendingFallingBehind
}

// catchingUp finds the members that only need time. It extends the time limit to cover the estimated
// time left.
func catchingUp(s *situation) *found {
	notWarming := func(s *situation, r api.Region) bool { return !warming(s, r) }
	f := among(s.members(because(api.ReasonEmpty, api.ReasonNotReady, api.ReasonBehind), notWarming, not(outrun)))
	if f == nil {
		return nil
	}

	r := s.row(f.members[0])
	f.value = "catching up"
	hasReceivedNothing := r.AppliedIndex == nil && r.Install == nil
	if empty(s, r) && hasReceivedNothing {
		f.value = "waiting to be admitted with an empty disk"
	}

	var etaMS *int64
	switch {
	case r.Install != nil:
		etaMS = r.Install.ETAMS
	case r.CatchUp != nil:
		etaMS = r.CatchUp.ETAMS
	}
	if etaMS != nil {
		f.within = 2*time.Duration(*etaMS)*time.Millisecond + 5*time.Minute
	}
	return f
}

// failing returns a finder that matches if the named doctor check fails, and that suggests the finding's
// command.
func failing(check string) func(*situation) *found {
	return func(s *situation) *found {
		i := slices.IndexFunc(s.failed, func(f doctor.Finding) bool { return f.Check == check })
		if i < 0 {
			return nil
		}
		return &found{members: s.failed[i].Members, lead: s.failed[i].Lead, command: s.failed[i].Command}
	}
}

// pastFailures finds members that had failed requests in the last few minutes, provided that none failed in
// the latest minute.
func pastFailures(s *situation) *found {
	f := cmp.Or(failing("requests_fail")(s), failing("non_voter_reads")(s))
	failsNow := func(r api.Region) bool {
		return r.Upkeep != nil && len(r.Upkeep.Minutes) > 0 && r.Upkeep.Minutes[0].Failed > 0
	}
	if f == nil || slices.ContainsFunc(s.Regions, failsNow) {
		return nil
	}
	return &found{members: f.members}
}
