package about

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// versionTimeout bounds the look at the members: the client's own version is what most ask for.
const versionTimeout = 2 * time.Second

// NewVersionCmd makes "tidalctl version".
func NewVersionCmd(f *kit.Factory) *cobra.Command {
	f.Prints("version", "The tidalctl and member versions: version.", versionAnswer{})
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version of tidalctl and of every member",
		Long: `Show the version of tidalctl and, if an endpoint responds, of every member.
It also works without a cluster.`,
		Example:     "  tidalctl version\n  tidalctl version -o 'template={{.client.version}}'",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := f.Client(f.Timeout(versionTimeout))
			if err != nil {
				return ctl.Failed("the versions could not be read", err)
			}
			a := versionAnswer{Client: f.Build}
			s, _, err := c.Status(cmd.Context())
			switch _, dead := errors.AsType[*client.UnreachableError](err); {
			case err == nil:
				a.Members = make([]memberVersion, len(s.Regions))
				for i, r := range s.Regions {
					a.Members[i] = memberVersion{r.Name, r.Version}
				}
			case dead:
				f.Note("no endpoint responded, so the members' versions are unknown")
			case cmd.Context().Err() != nil:
				return ctl.Failed("the versions could not be read", context.Cause(cmd.Context()))
			default:
				f.Note("the members' versions are unknown: " + err.Error())
			}
			return f.Printer().Print(versionDocument(a))
		},
	}
}

// versionAnswer is what the binary says of itself, and the members of themselves.
type versionAnswer struct {
	Client  api.VersionInfo `json:"client"`
	Members []memberVersion `json:"members"` // null: no member responded
}

type memberVersion struct {
	Name    string  `json:"name"`
	Version *string `json:"version"` // null: it did not answer
}

func versionDocument(a versionAnswer) output.Document {
	return output.Document{Kind: "version", Value: a, Names: []string{a.Client.Version}, View: func(bool) output.View {
		table := kit.Table("program", "version", "commit", "go")
		kit.AddRow(&table, "tidalctl", words.Or(a.Client.Version), words.Or(a.Client.Commit), words.Or(a.Client.Go))
		for _, m := range a.Members {
			kit.AddRow(&table, m.Name, kit.OrUnknown(m.Version), "", "")
		}
		return output.View{Sections: []output.Section{table}}
	}}
}
