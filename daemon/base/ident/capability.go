package ident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Capabilities is the set of log-record kinds and formats that a binary understands. A bit is given
// once and never changes its meaning.
type Capabilities uint64

// The bits. Each says since when, and when it may be taken for granted.
const (
	// CapBase is everything of the first release. Every binary has it.
	CapBase Capabilities = 1 << iota
	// CapSearch is the search index: items have numbers, and the log has records by which members index items.
	CapSearch
)

// CapEvents is the event hub: records about the clusters of a fleet. A log uses it from the first such record on.
const CapEvents Capabilities = 1 << 2

// CapShards is the placement of shards, and collections that are sharded. The log has it from the first such collection
// on, and only then.
const CapShards Capabilities = 1 << 3

// CapInteractions is more interactions of users: 2,048 items of each instead of 512, and those in sharded collections.
const CapInteractions Capabilities = 1 << 4

// CapBulk is how bulk loads are indexed: a write whose items cannot all be indexed at once leaves all of them pending, and the
// leader chooses how large the steps of indexing are.
const CapBulk Capabilities = 1 << 5

// CapConsumers is the setting of a change feed that names the keys that may move its checkpoint. An older leader would
// ignore it. The log has it from the first such feed on.
const CapConsumers Capabilities = 1 << 6

// CapErasure is that the deletion of a user is a change for feeds even if the state had nothing of the user: their
// consumers may have received signals with the user's id.
const CapErasure Capabilities = 1 << 7

// CapReset is a placement in which a shard that was reset begins with the writes that the logs still had. The log has it
// from the first reset on.
const CapReset Capabilities = 1 << 8

// CapFence is that a member notifies the leader when a consumer resumes a rewound feed. It is never activated, since the log
// needs nothing new.
const CapFence Capabilities = 1 << 9

// CapCopies is the record of an interaction that was copied from another cluster. The log has it from the first such record on.
const CapCopies Capabilities = 1 << 10

// CapFinding is version 2 of the analysis of texts, the optional settings of a schema, and what members ask of shards beyond the
// searches of 0.1.0.
const CapFinding Capabilities = 1 << 11

// CapManage is the records that delete or change collections, change a part of an item, and note how far a source is loaded. The
// log has it from the first such record on.
const CapManage Capabilities = 1 << 12

// CapNonVoters is the role of a non-voter in the roster. The log has it from the first such member on.
const CapNonVoters Capabilities = 1 << 13

// CapNotes is that the details of refusals are stored in notes, which are not part of the digest, and no longer in receipts and
// sources.
const CapNotes Capabilities = 1 << 14

// CapHold is no format, and is never activated. A member reports it with its capabilities if it is set to hold upgrades back, so
// the roster has it and every leader obeys it. See Withheld.
const CapHold Capabilities = 1 << 15

// CapCatalog is the settings of the panel in a schema, and what members ask of shards beyond the feeds and searches of 0.2.0.
const CapCatalog Capabilities = 1 << 16

// CapApplied is that the state records what each collection has applied, in a form that travels with its data: receipts name their
// collections and have no limit, and a deleted user leaves a tombstone.
const CapApplied Capabilities = 1 << 17

// CapChanges is that the index follows what a write changes: an unchanged item is not indexed again, a pending item has a list of its
// changes, and collections are indexed in turn.
const CapChanges Capabilities = 1 << 18

// CapLasting is the retention of histories in a schema, which new collections get, cursors that remember what they have shown, and
// what members ask of shards beyond the feeds and searches of 0.3.0.
const CapLasting Capabilities = 1 << 19

// CapOnce is that the repeated signal of a token reaches the history of its user, and that the deletion of a user deletes the receipts
// with which such signals count once.
const CapOnce Capabilities = 1 << 20

// CapWork is that an entry takes a bounded number of terms out of the search index, and leaves further deleted or replaced items pending.
const CapWork Capabilities = 1 << 21

// CapTitles is version 3 of the analysis of texts, the former languages in the record of an index, and that shards weigh the words of a
// search by their rarity.
const CapTitles Capabilities = 1 << 22

// CapGroups is that filters have groups, and that a descending sort of a shard can begin with its numbers.
const CapGroups Capabilities = 1 << 23

// CapAnalyses is that a declaration can name any version of the analysis of texts, and that nothing else moves a collection to another one.
const CapAnalyses Capabilities = 1 << 24

// CapProse is version 4 of the analysis of texts, the languages that came with it, and the setting that declares texts plain.
const CapProse Capabilities = 1 << 25

// CapSecrets is that a write can say which hashes its idempotency keys have with other secrets of the same API key.
const CapSecrets Capabilities = 1 << 26

// CapRanking covers the search rules added after 0.6.0, which all shards of a collection must apply alike. It changes no stored data.
const CapRanking Capabilities = 1 << 27

// CapDrains covers the drains in the roster, and the request that seals a member's outbox before its removal.
const CapDrains Capabilities = 1 << 28

// CapPurge covers the records that delete a user from a missing collection or by hash, and snapshots that include unhidden items.
const CapPurge Capabilities = 1 << 29

// CapRepeats covers the counts of repeated interests in users' histories, and the ranking rules added after 0.7.0.
const CapRepeats Capabilities = 1 << 30

// CapBrowsing covers the parameters distinct, facet_query and snippet, which an older shard would ignore. It changes no stored data.
const CapBrowsing Capabilities = 1 << 31

// CapDated covers the deletion of a user that keeps their later activity, copied hard negatives that keep their original time,
// and deletions that are hidden from limited keys.
const CapDated Capabilities = 1 << 32

// CapResend covers signals that count again when they are resent with their idempotency keys after a shard reset or a merge has lost them.
// It also covers the deduplication of outbox operations after a key rotation, and of the signals that a merge forwards.
// With it, a recovery reserves the indexes of lost writes, so that a client can detect their loss, and outboxes can skip them.
const CapResend Capabilities = 1 << 33

// CapOwners covers rosters in which a member has several drains, one for each owner, and requests that end only some of them.
const CapOwners Capabilities = 1 << 34

// CapSync covers the deletion of an item that keeps its signals, its embedding and its place in histories, version 5 of
// the analysis of texts, groups of synonyms, index records that list the formerly searched attributes, and copies that keep
// the ages of their items and their assignment to shards. It also covers merchandising rules, and facet_count and match=best
// in shards.
const CapSync Capabilities = 1 << 35

// LastRelease is the only earlier release whose members can run in one cluster with this version.
const LastRelease = "0.8.0"

// Required is what LastRelease supports. A member refuses a peer that lacks any of these capabilities.
const Required = CapBase | CapSearch | CapEvents | CapShards | CapInteractions | CapBulk | CapConsumers | CapErasure | CapReset | CapFence |
	CapCopies | CapFinding | CapManage | CapNonVoters | CapNotes | CapCatalog | CapApplied | CapChanges | CapLasting | CapOnce | CapWork |
	CapTitles | CapGroups | CapAnalyses | CapProse | CapSecrets | CapRanking | CapDrains | CapPurge | CapRepeats | CapBrowsing

// Supported is what this binary understands. A release that adds capabilities must have an eager one among them, because
// its activation is what finalizes an upgrade.
const Supported = Required | CapDated | CapResend | CapOwners | CapSync

// Eager are the capabilities that the leader activates as soon as every member supports them, because no request asks
// for them. From then on no older binary can take part.
const Eager = CapSearch | CapInteractions | CapBulk | CapErasure | CapFinding | CapNotes | CapCatalog | CapApplied | CapChanges | CapLasting |
	CapOnce | CapWork | CapTitles | CapGroups | CapAnalyses | CapProse | CapSecrets | CapRanking | CapDrains | CapPurge | CapRepeats | CapBrowsing |
	CapDated | CapResend | CapOwners | CapSync

// Baseline are the eager capabilities of LastRelease. A leader activates them unconditionally, and a member serves no data until
// its state has them. Code that handles requests can therefore assume them. Code that applies log entries cannot.
const Baseline = Eager & Required

// Withheld returns the capabilities that a log must not use if its members are to be able to return to LastRelease. active are
// those that it already uses. Nothing is withheld once the upgrade is finalized.
func Withheld(active Capabilities) Capabilities {
	if active.Has(Eager) {
		return 0
	}
	return Supported &^ Required &^ active
}

// TooOldError reports a member that runs a version before LastRelease.
type TooOldError struct {
	Name    string
	Version string // empty if unknown
}

func (e *TooOldError) Error() string {
	return fmt.Sprintf("%s runs %s, and only %s or later can run beside this version; upgrade all members to %[3]s first, or stop them all and then start the new version",
		e.Name, cmp.Or(e.Version, "an old version"), LastRelease)
}

// CheckPeer returns a *TooOldError if the named member, which supports c, cannot run in one cluster with this version. The
// capabilities decide, because not every build has a version number.
func CheckPeer(name, version string, c Capabilities) error {
	if c.Has(Required) {
		return nil
	}
	return &TooOldError{Name: name, Version: version}
}

// Has reports whether c holds every bit of want.
func (c Capabilities) Has(want Capabilities) bool { return c&want == want }

// capabilityNames has the name of each bit, from the lowest on.
var capabilityNames = [...]string{
	"base", "search", "events", "shards", "interactions", "bulk", "consumers", "erasure", "reset", "fence", "copies", "finding", "manage",
	"non_voters", "notes", "hold", "catalog", "applied", "changes", "lasting", "once", "work", "titles", "groups", "analyses", "prose",
	"secrets", "ranking", "drains", "purge", "repeats", "browsing", "dated", "resend", "owners", "sync",
}

// Names lists the bits that are set, in order of their value; unknown bits as "bit<n>".
func (c Capabilities) Names() []string {
	var names []string
	for bit := range 64 {
		switch {
		case !c.Has(1 << bit):
		case bit < len(capabilityNames):
			names = append(names, capabilityNames[bit])
		default:
			names = append(names, "bit"+GroupID(bit).String())
		}
	}
	return names
}

// ParseCapabilities is the inverse of Names. It ignores unknown names.
func ParseCapabilities(names []string) (c Capabilities) {
	for bit, name := range capabilityNames {
		if slices.Contains(names, name) {
			c |= 1 << bit
		}
	}
	return c
}

// String joins Names with commas.
func (c Capabilities) String() string { return strings.Join(c.Names(), ",") }
