package about

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/former"
)

// keysAnswer is the output of "keys list".
type keysAnswer struct {
	Credentials []drift.Credential `json:"credentials"`
	// Uncompared explains why the secrets could not be compared. If it is set, a key that is listed once may
	// still differ between members.
	Uncompared string `json:"uncompared,omitempty"`
	// FormerSecrets are the previous secrets that members keep in order to recognize retried writes.
	FormerSecrets []drift.FormerSecret `json:"former_secrets,omitempty"`
	reporters
}

func newKeysListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("keys", "The members' keys and certificates: keys list.", keysAnswer{})
	return &cobra.Command{
		Use:   "list",
		Short: "List the members' keys and certificates, and any differences",
		Long: `List the API keys, peer keys, CAs and certificates currently in use, and any members that
are missing one. An API key appears twice if its roles, collections or secret differ between
members. Its note shows when it was last used, counting only use since the members last started.

Secrets are never shown. An API key's fingerprint is derived using the peer key, so it cannot
help anyone guess the API key, and it changes when the peer key does. A certificate's
fingerprint is its SHA-256 hash; -o wide shows it in full.`,
		Example:     "  tidalctl keys list\n  tidalctl keys list -o json",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.Show(cmd, "the keys could not be read", func(c *client.Client, ctx context.Context) (output.Document, error) {
				setups, err := c.Setups(ctx)
				if err != nil {
					return output.Document{}, err
				}
				members, r, err := reported(setups)
				return keysDocument(keysAnswer{
					Credentials: drift.Credentials(members), Uncompared: drift.Uncompared(members),
					FormerSecrets: drift.FormerSecrets(members, time.Now()), reporters: r,
				}), err
			})
		},
	}
}

func keysDocument(a keysAnswer) output.Document {
	var names []string
	for _, c := range a.Credentials {
		if c.Kind == drift.APIKey {
			names = append(names, c.Name)
		}
	}
	return output.Document{Kind: "keys", Value: a, Names: slices.Compact(names), View: func(wide bool) output.View {
		v := output.View{Headline: "no differences among " + words.Plural(len(a.Members), "member")}
		v.Notes = describeFormerSecrets(a.FormerSecrets)
		for _, secret := range a.FormerSecrets {
			if len(secret.Lacking) > 0 {
				v.Headline = "the members have different previous secrets"
			}
		}

		t := kit.Table("kind", "name", "roles", "expires", "fingerprint", "members", "note")
		for _, c := range a.Credentials {
			var notes []string
			if len(c.Lacking) > 0 {
				v.Headline = "the members accept different keys or CAs"
				notes = append(notes, "NOT ON "+strings.Join(c.Lacking, ","))
			}
			if c.IdleMS != nil {
				notes = append(notes, "used "+words.AgeOf(c.IdleMS)+" ago")
			}
			if len(c.SentBy) > 0 {
				notes = append(notes, "sent by "+a.cell(c.SentBy))
			}

			expires := "-"
			if !c.ExpiresAt.IsZero() {
				expires = c.ExpiresAt.Format(time.DateOnly)
			}
			fingerprint := c.Fingerprint
			if !wide {
				fingerprint = drift.Short(fingerprint)
			}
			kit.AddRow(&t, c.Kind, cmp.Or(c.Name, "-"), describeRoles(c), expires, words.Or(fingerprint), a.cell(c.Members), strings.Join(notes, "; "))
		}

		if len(names) == 0 {
			v.Notes = append(v.Notes, "there are no API keys, so every client has full access")
		}
		if a.Uncompared != "" {
			v.Notes = append(v.Notes, a.Uncompared)
		}
		if len(t.Rows) > 0 {
			v.Sections = []output.Section{t}
		}
		return v
	}}
}

// describeRoles returns c's roles and their scope, as in "read,write in comments,posts".
func describeRoles(c drift.Credential) string {
	if key, err := auth.ParseGrants(c.Roles); err == nil && key.Limited() {
		return strings.Join(kit.RoleNames(key.Roles), ",") + " in " + kit.CollectionList(key.Collections)
	}
	return cmp.Or(strings.Join(c.Roles, ","), "-")
}

func describeFormerSecrets(secrets []drift.FormerSecret) (notes []string) {
	count := map[string]int{}
	for _, secret := range secrets {
		notes = append(notes, describeFormerSecret(secret))
		count[secret.Key]++
		if secret.Key != "" && count[secret.Key] == former.MaxPerKey+1 {
			notes = append(notes, fmt.Sprintf("%s has MORE THAN %d previous secrets; members ignore the ones that expire first", secret.Key, former.MaxPerKey))
		}
	}
	return notes
}

func describeFormerSecret(secret drift.FormerSecret) string {
	until := secret.Until.UTC().Format(time.RFC3339)
	switch {
	case secret.Key == "":
		return "the previous secret that expires at " + until + " has no effect, because it does not belong to any key; if you need it, regenerate its line with tidalctl keys former"
	case len(secret.Lacking) > 0:
		return "a previous secret of " + secret.Key + " is NOT ON " + strings.Join(secret.Lacking, ",") + ", where a write retried with the new secret can count twice"
	}
	return "a previous secret of " + secret.Key + " is kept until " + until + ", only to recognize retried writes"
}
