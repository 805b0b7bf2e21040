package repair

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewVerifyCmd makes "tidalctl verify".
func NewVerifyCmd(f *kit.Factory) *cobra.Command {
	f.Prints("verify", "The members' state digests: verify.", verifyAnswer{})
	var trust, confirmed string
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check that all members have the same data",
		Long: `Check replica consistency by comparing digests (checksums) of the members' state.

The leader appends a check to the log, and every member reports its state digest at that
index. The digest reported by a majority of the voters is taken as correct. A member with a
different digest is quarantined and reseeded automatically. If no digest has a majority, use
--trust NAME to declare one member correct, and every member that differs from it is
reseeded. Each shard's replicas are compared in the same way.

Exit 0: all members have the same state. 12: the states differ. 3: a member did not
report its digest.`,
		Example: `  tidalctl verify
  tidalctl verify -o json
  tidalctl verify --trust us-east`,
		Annotations: ctl.ImpactChange.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			const notDone = "the states were not compared"
			if trust != "" {
				summary := fmt.Sprintf("Every member that differs from %s will be reseeded with its data. Data that only those members have will be lost.", trust)
				if err := f.ConfirmName(cmd.Context(), confirmed, trust, ctl.Lines(summary)); err != nil {
					return ctl.Failed(notDone, err)
				}
			}
			c, err := f.Client(client.ReadTimeout)
			if err != nil {
				return ctl.Failed(notDone, err)
			}
			within := f.Timeout(api.DefaultVerifyTimeoutMS * time.Millisecond)
			ctx, cancel := context.WithTimeout(cmd.Context(), within+kit.ResponseReserve)
			defer cancel()
			v, source, err := c.Verify(ctx, api.VerifyRequest{Trust: trust, TimeoutMS: min(max(within.Milliseconds(), api.MinVerifyTimeoutMS), api.MaxVerifyTimeoutMS)})
			if err != nil {
				return ctl.Failed(notDone, err)
			}
			d := verifyDocument(v, source, kit.ReadHealth(ctx, c))
			switch {
			case v.Differs:
				d.Exit = exitcode.Differs
			case !v.OK:
				d.Exit = exitcode.Partial
			}
			return f.Finish(d)
		},
	}
	cmd.Flags().StringVar(&trust, "trust", "", "treat this `member` as having the correct data")
	cmd.Flags().StringVar(&confirmed, "confirm", "", "confirm with the trusted member's `name` instead of typing it")
	f.OfferMembers().Complete(cmd, "trust", "confirm")
	ctl.Offer(cmd,
		ctl.Action{On: "member", Rank: 30, Title: "Verify all members"},
		ctl.Action{On: "shard", Rank: 30, Title: "Verify all replicas"},
	)
	return f.WithPreview(cmd, previewVerify(f, &trust))
}

// verifyAnswer is what verify prints.
type verifyAnswer struct {
	api.Verified
	// NotChecked names the members that have not reported their state in this run. Their index and sum are of an earlier one.
	NotChecked []string `json:"not_checked"`
	kit.Observed
}

func verifyDocument(v api.Verified, source client.Source, s *api.Status) output.Document {
	a := verifyAnswer{Verified: v, NotChecked: []string{}, Observed: kit.SeenBy(source, s)}
	for _, m := range v.Members {
		if !wasChecked(m, v.Index) {
			a.NotChecked = append(a.NotChecked, m.Name)
		}
	}
	return output.Document{Kind: "verify", Value: a, Names: kit.NamesOf(v.Members, func(m api.VerifiedRow) string { return m.Name }), View: func(bool) output.View {
		out := kit.Head(s)
		out.Notes = append(out.Notes, verifyNote(v))
		t := kit.Table("member", "role", "state", "check>", "digest")
		for _, m := range v.Members {
			state, index, sum := "not checked in this run", words.Unknown, words.Unknown
			switch {
			case wasChecked(m, v.Index):
				state = m.State
				index = words.Count(*m.Index)
				if m.Sum != nil {
					sum = fmt.Sprintf("%.16s", *m.Sum)
				}
			case m.State != api.DigestUnverified:
				state += "; earlier: " + m.State
			}
			kit.AddRow(&t, m.Name, doctor.RoleName(m.Role), state, index, sum)
		}
		out.Sections = []output.Section{t}
		if len(v.Shards) > 0 {
			shards := kit.Table("shard>", "state", "copies")
			for _, s := range v.Shards {
				kit.AddRow(&shards, fmt.Sprint(s.Shard), s.State, fmt.Sprintf("%d of %d reported", s.Reported, s.Copies))
			}
			out.Sections = append(out.Sections, shards)
		}
		return out
	}}
}

// wasChecked reports whether a member has reported its digest for the check at index, or for a later one.
func wasChecked(m api.VerifiedRow, index uint64) bool { return m.Index != nil && *m.Index >= index }

func verifyNote(v api.Verified) string {
	switch {
	case v.OK && len(v.Members) == 1:
		return fmt.Sprintf("the only member has reported its state at index %s; there is no other to compare it with", words.Count(v.Index))
	case v.OK:
		return fmt.Sprintf("all %d members have the same state at index %s", len(v.Members), words.Count(v.Index))
	case v.Differs && v.Trust != "":
		return fmt.Sprintf("the states differ at index %s; members that differ from %s are quarantined and will be reseeded", words.Count(v.Index), v.Trust)
	case v.Differs:
		return fmt.Sprintf("the states differ at index %s", words.Count(v.Index))
	}
	var silent []string
	for _, s := range v.Shards {
		if s.Reported < s.Copies {
			silent = append(silent, fmt.Sprintf("replicas of shard %d", s.Shard))
		}
	}
	for _, m := range v.Members {
		if !wasChecked(m, v.Index) {
			silent = append(silent, m.Name)
		}
	}
	return fmt.Sprintf("some members have not reported their state at index %s: %s", words.Count(v.Index), words.Or(strings.Join(silent, ", ")))
}

func previewVerify(f *kit.Factory, trust *string) kit.Preview {
	return f.OnLeader(func(ctx context.Context, _ *client.Client, s api.Status, _ []string) (api.Check, error) {
		kit.WouldAsk(ctx, *trust)
		names := kit.RegionNames(s.Regions)
		if *trust != "" && !slices.Contains(names, *trust) {
			return api.Check{}, kit.NoSuchMember(*trust, names)
		}
		return kit.Effect("%s would compare their states; any that differs from %s would be quarantined and reseeded", words.Plural(len(names), "member"), cmp.Or(*trust, "the majority")), nil
	})
}
