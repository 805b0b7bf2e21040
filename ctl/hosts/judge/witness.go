package judge

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
)

// witness is a holder of the cluster's files that the bundle is compared with: a host, a group of members, or
// a directory. The zero value accepts any bundle.
type witness struct {
	relation edition.Relation // how the bundle relates to the witness's files
	// excuses is set if the bundle is allowed to precede the witness's files or diverge from them.
	excuses bool

	// behind is the refusal to return if the bundle precedes or diverges.
	behind *Refusal
	// revives is the refusal to return if the bundle would add a credential that counts as revoked. It is nil
	// otherwise.
	revives *Refusal
}

// witnesses returns the witnesses that c.Purpose requires. Hosts and members with editions always count. The
// others compensate for missing editions.
func (c Case) witnesses() []witness {
	all := []witness{c.host(), c.membersAhead()}
	switch c.Purpose {
	case NewHost:
		return append(all, c.membersWithoutEdition())
	case Write:
		return append(all, c.membersAgainstImport())
	case AddMember:
		return append(all, c.membersAgainstImport(), c.membersWithoutEdition())
	case Refresh:
		return append(all, c.membersAgainstCopy(), c.newerDirectory())
	}
	return all
}

// host returns the witness for the host that would install the bundle.
func (c Case) host() witness {
	h := c.Host
	if h == nil {
		return witness{}
	}

	w := witness{relation: c.Bundle.RelationTo(h.Version), excuses: c.Overwrite}
	unaware := c.Bundle.Name + " is not based on the current files in " + h.Dir
	w.behind = outdated(unaware + ", so it could undo a change")

	// A 0.4.0 bundle would erase the host's edition, and with it the protection against later stale bundles.
	if c.Bundle.Inferred && !h.Inferred {
		w.excuses = false
		w.behind = outdated("tidalctl 0.4.0 or earlier wrote " + c.Bundle.Name + ", so it could undo a change in " + h.Dir +
			"; upgrade tidalctl where you write bundles")
	}

	// After this refusal, "start" continues with the installed files, which would be wrong with --overwrite.
	if w.relation == edition.Precedes && !c.Overwrite {
		w.behind = &Refusal{Reason: Older, Detail: h.Dir + " has a newer bundle than this one"}
	}

	remembered := slices.DeleteFunc(slices.Clone(h.Gains), func(g credential.Grant) bool { return !slices.Contains(h.Revoked, g.ID) })
	isAhead := !h.Inferred && !c.Bundle.Knows(h.Edition)
	switch {
	case len(remembered) > 0:
		w.revives = outdated(c.Bundle.Name + " would bring back " + remembered[0].What + ", which was revoked in " + h.Dir)
	case isAhead && len(h.Gains) > 0: // The host's list lacks revocations made by 0.4.0.
		w.revives = outdated(unaware + ", and would add credentials that may have been revoked: " + credential.Describe(h.Gains))
	}
	return w
}

// membersAhead returns the witness for members whose edition is not in the bundle's lineage. Any credential
// that they lack counts as revoked.
func (c Case) membersAhead() witness {
	ahead := c.Members.Ahead(c.Bundle.Lineage)
	if len(ahead) == 0 {
		return witness{}
	}

	changes := ahead.Compare(c.Bundle.Credentials)
	detail := c.Bundle.Name + " is outdated: it lacks the latest change on " + strings.Join(ahead.Names(), ", ")
	if len(changes) > 0 {
		detail += ", and would " + changes.String()
	}

	// A member gets no new bundles until it has joined, and a 0.4.0 bundle has no lineage, so neither can be
	// expected to be current.
	w := witness{relation: edition.Diverges, excuses: c.Purpose == Join || c.Bundle.Inferred, behind: outdated(detail, ahead...)}
	if added := additions(changes); len(added) > 0 {
		detail = fmt.Sprintf("%s is outdated: it still has %s, which %s no longer accept", c.Bundle.Name, added[0].What, strings.Join(added[0].Members, ", "))
		w.revives = outdated(detail, ahead...)
		return w
	}

	// Clients would get 401 from the new member for a key that works on the others.
	lacking := changes.Where(func(c credential.Change) bool { return c.Action == credential.Remove && c.Kind == credential.APIKey })
	if c.Purpose == Join && !c.Bundle.Inferred && len(lacking) > 0 {
		w.excuses = false
		w.behind = outdated(c.Bundle.Name+" is outdated: it lacks "+lacking[0].What+", which is in use on "+strings.Join(lacking[0].Members, ", "), ahead...)
	}
	return w
}

// membersWithoutEdition returns the witness for members whose edition cannot be compared with the bundle. For
// a new member, any credential that they lack counts as revoked, because its own host has no history to
// check.
func (c Case) membersWithoutEdition() witness {
	members := c.Members.Where(func(m survey.Member) bool { return m.Edition == "" || c.Bundle.Inferred })
	added := additions(members.Compare(c.Bundle.Credentials))
	if len(added) == 0 {
		return witness{}
	}

	detail := c.Bundle.Name + " may be outdated, because the new member would accept more than the others: it would " + added.String() +
		"; if that is intended, install the bundles there first"
	return witness{relation: edition.Possible, revives: &Refusal{Reason: Unproven, Detail: detail}}
}

// membersAgainstImport returns a witness for all members. A credential imported from 0.4.0 bundles counts as
// revoked if none of them accepts it.
func (c Case) membersAgainstImport() witness {
	members := c.Members.Reporting()
	unaccepted := additions(members.Compare(c.Bundle.Credentials)).Where(func(added credential.Change) bool {
		return len(added.Members) == len(members) && slices.Contains(c.Bundle.Imported, added.Grant)
	})
	if len(unaccepted) == 0 {
		return witness{}
	}

	detail := c.Bundle.Name + " is outdated, or its latest bundles were never installed: an earlier version wrote them, and they would " + unaccepted.String()
	return witness{relation: edition.Possible, revives: outdated(detail, members...)}
}

// membersAgainstCopy returns a witness for all members if none has an edition. A copy of a host's files must
// then match at least one member's credentials.
func (c Case) membersAgainstCopy() witness {
	differing := c.Members.Where(func(m survey.Member) bool {
		return m.Edition == "" && len(c.Bundle.Credentials.Compare(m.Setup)) > 0
	})
	allDiffer := len(differing) > 0 && len(differing) == len(c.Members)
	if !allDiffer || c.Bundle.Merged {
		return witness{}
	}

	detail := c.Bundle.Name + " has different credentials from every member, and would " + differing.Compare(c.Bundle.Credentials).String()
	return witness{relation: edition.Diverges, behind: outdated(detail)}
}

// newerDirectory returns the witness for the directory that a refresh would replace. It counts only if no
// member can confirm whether that directory's bundles were installed.
func (c Case) newerDirectory() witness {
	if c.NewerDirectory == "" || len(c.Members.Reporting()) > 0 {
		return witness{}
	}

	detail := c.Bundle.Name + " is older than " + c.NewerDirectory + ", and no member responds to confirm it; to use it anyway, choose another directory with --dir"
	return witness{relation: edition.Precedes, behind: outdated(detail)}
}

func additions(changes survey.Changes) survey.Changes {
	return changes.Where(func(c credential.Change) bool { return c.Action == credential.Add })
}

func outdated(detail string, ahead ...survey.Member) *Refusal {
	return &Refusal{Reason: Outdated, Detail: detail, Ahead: ahead}
}
