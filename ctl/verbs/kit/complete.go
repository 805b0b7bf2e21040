package kit

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// completionBudget is what a completion may take: a person waits no longer for a Tab.
const completionBudget = 300 * time.Millisecond

// Fit reports whether a member is suggested, and with which description.
type Fit func(Candidate) (description string, ok bool)

// Candidate is a member as a completion knows it.
type Candidate struct {
	api.Region
	Asked bool // false: its name and role alone are known
}

// AnyMember fits wherever a member is only looked at.
func AnyMember(m Candidate) (string, bool) {
	if !m.Asked {
		return doctor.Role(m.Region), true
	}
	return doctor.Role(m.Region) + ", " + StateOf(m.Region, new("")), true
}

// CompleteMembers offers every member.
func (f *Factory) CompleteMembers() cobra.CompletionFunc { return f.CompleteFitting(AnyMember) }

// CompleteFitting suggests the members that fit and are not on the command line yet, if the command takes more. It
// suggests nothing after an error.
func (f *Factory) CompleteFitting(fits Fit) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		const directive = cobra.ShellCompDirectiveNoFileComp
		if cmd.Args != nil && cmd.Args(cmd, append(slices.Clone(args), "")) != nil {
			return nil, directive // it accepts no further arguments
		}
		var names []cobra.Completion
		for _, m := range completionMembers(cmd.Context(), f) {
			if description, ok := fits(m); ok && !slices.Contains(args, m.Name) {
				names = append(names, cobra.CompletionWithDesc(m.Name, description))
			}
		}
		return names, directive
	}
}

// completionMembers asks for the members, within the budget. A member waits longer than that for
// others which are silent; then what was answered moments ago serves, or the roster, which is known to
// each; else there are none.
func completionMembers(ctx context.Context, f *Factory) []Candidate {
	c, err := f.Client(completionBudget)
	if err != nil {
		return nil
	}
	cache := newCompletionCache(f.Env, c.Endpoints())
	ctx, cancel := context.WithTimeout(ctx, completionBudget)
	defer cancel()
	var (
		roster api.Members
		asking sync.WaitGroup
	)
	asking.Go(func() { roster, _, _ = c.Members(ctx) }) // without an answer it is empty
	s, _, err := c.Status(ctx)
	asking.Wait()
	regions := s.Regions
	switch {
	case err == nil:
		cache.put(regions, time.Now())
	case client.Transient(err): // a wrong key stays wrong
		regions = cache.get(time.Now())
	}
	var members []Candidate
	for _, r := range regions {
		members = append(members, Candidate{r, true})
	}
	if len(members) > 0 {
		return members
	}
	for _, m := range roster.Roster.Members {
		leads := roster.Leader != nil && *roster.Leader == m.Name
		members = append(members, Candidate{Region: api.Region{Name: m.Name, Role: m.Role, IsLeader: leads}})
	}
	return members
}
