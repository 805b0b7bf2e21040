package install

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// NewBundleCmd makes "tidalctl bundle".
func NewBundleCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "bundle",
		Short: "Write and install the members' configuration bundles",
		Long: `A bundle is a single file that contains a member's settings, keys and certificate. The add, write
and remove commands work on the cluster directory created by "tidalctl init", and install runs
on a host. They compare the files with the running members, but also work if none is running.`,
		Example: "  tidalctl bundle add db4.example\n  tidalctl bundle write\n  tidalctl bundle install db1.bundle",
	}, newBundleAddCmd(f), newBundleWriteCmd(f), newBundleRemoveCmd(f), newBundleInstallCmd(f))
}

// dirFlag gives cmd the flag --dir for the directory of init.
func dirFlag(cmd *cobra.Command, path *string) {
	cmd.Flags().StringVar(path, "dir", "", kit.UsageSetupDir)
	kit.FlagFiles(cmd, "dir")
}

// report says what the next bundles change, for a command that takes only the revocations among the edits.
func report(f *kit.Factory, d *setup.Dir, compared *comparison) {
	for _, line := range compared.lines(d) {
		f.Note(line)
	}
	if edits := d.Edits(); len(edits) > 0 {
		f.Note("your edit of " + strings.Join(edits, " and ") + " stays out of the bundles until you run tidalctl bundle write")
	}
}

func memberNames(d *setup.Dir) []string {
	return kit.NamesOf(d.Members, func(m bundle.Member) string { return m.Name })
}

// unusable gives an error about the files of d the exit code of a wrong configuration. It returns nil for nil.
func unusable(d *setup.Dir, err error) error {
	if err == nil {
		return nil
	}
	return badFile("no bundle was written", "the cluster "+d.Name, err, "tidalctl bundle write --dry-run  # checks the files again")
}

// badFile is the error of a file that cannot be used. The usual advice for such an error is about the variables of tidalctl.
func badFile(what, where string, err error, try string) error {
	return &ctl.ActionError{What: what, Err: &ctl.ConfigError{Where: where, Err: err}, Try: []string{try}}
}

// bundlesAnswer lists bundles in the directory of a cluster.
type bundlesAnswer struct {
	Cluster string       `json:"cluster"`
	Dir     string       `json:"dir"`
	Serial  uint64       `json:"serial"`
	Bundles []bundleInfo `json:"bundles"`

	// Changes are what the bundles change for the members that have responded. Uncompared says why others have not.
	Changes    []credential.Change `json:"changes,omitempty"`
	Uncompared string              `json:"uncompared,omitempty"`
	// ClientFile has the authorities for applications, and Warnings say what common clients would refuse.
	ClientFile string   `json:"client_file"`
	Warnings   []string `json:"warnings,omitempty"`
	// Notes say what a refresh has found, such as a revocation that it has undone, and which edits the bundles have taken unasked.
	Notes []string `json:"notes,omitempty"`
}

type bundleInfo struct {
	Member   string `json:"member"`
	Host     string `json:"host"`
	Endpoint string `json:"endpoint"`
	GRPCAddr string `json:"grpc_addr"`
	File     string `json:"file"`
}

// printBundles prints the bundles of some members. compared is nil for a new cluster.
func printBundles(f *kit.Factory, d *setup.Dir, members []bundle.Member, compared *comparison, notes ...string) error {
	a := bundlesAnswer{
		Cluster: d.Name, Dir: d.Path, Serial: d.Serial, Bundles: []bundleInfo{}, ClientFile: d.File(setup.ClientTrust), Warnings: d.ClientWarnings(),
		Notes: notes,
	}
	if compared != nil {
		a.Changes = compared.changes
		a.Uncompared = compared.uncompared()
		a.Notes = append(a.Notes, compared.warnings...)
	}
	for _, warning := range addressWarnings(d.Members) {
		f.Note("warning: " + warning)
		a.Notes = append(a.Notes, "warning: "+warning)
	}

	t := kit.Table("member", "endpoint", "peers", "bundle")
	var names []string
	for _, m := range members {
		file := d.BundlePath(m.Name)
		a.Bundles = append(a.Bundles, bundleInfo{Member: m.Name, Host: m.Host(), Endpoint: m.URL(), GRPCAddr: m.GRPCAddr, File: file})
		kit.AddRow(&t, m.Name, m.URL(), m.GRPCAddr, shortPath(file))
		names = append(names, m.Name)
	}

	view := func(bool) output.View { return output.View{Sections: []output.Section{t}} }
	return f.Finish(output.Document{Kind: "bundles", Value: a, Names: names, View: view})
}

// shortPath returns path relative to the working directory if it is below that.
func shortPath(path string) string {
	wd, _ := os.Getwd() // Rel then fails.
	relative, err := filepath.Rel(wd, path)
	if err != nil || !filepath.IsLocal(relative) {
		return path
	}
	return relative
}
