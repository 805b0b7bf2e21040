package install

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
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

// dirFlag adds the --dir flag for the cluster directory to cmd.
func dirFlag(cmd *cobra.Command, path *string) {
	cmd.Flags().StringVar(path, "dir", "", hostaccess.UsageDir)
	kit.FlagFiles(cmd, "dir")
}

// report prints what the next bundles change. It is for commands that ignore all of the operator's edits
// except revocations.
func report(f *kit.Factory, tx *setup.Tx, compared *comparison) {
	for _, line := range compared.lines(tx) {
		f.Note(line)
	}
	if edits := tx.Edits(); len(edits) > 0 {
		f.Note("your edit of " + strings.Join(edits, " and ") + " stays out of the bundles until you run tidalctl bundle write")
	}
}

func memberNames(d *setup.Dir) []string {
	return kit.NamesOf(d.Members, func(m bundle.Member) string { return m.Name })
}

// unusable wraps an error about d's files as a configuration error. It returns nil if err is nil.
func unusable(d *setup.Dir, err error) error {
	if err == nil {
		return nil
	}
	return badFile("no bundle was written", "the cluster "+d.Name, err, "tidalctl bundle write --dry-run  # checks the files again")
}

// badFile returns the error for an unusable file. try replaces the default advice, which is about tidalctl's
// environment variables.
func badFile(what, where string, err error, try string) error {
	return &ctl.ActionError{What: what, Err: &cmderr.ConfigError{Where: where, Err: err}, Try: []string{try}}
}

// bundlesAnswer lists bundles in the cluster directory.
type bundlesAnswer struct {
	Cluster string       `json:"cluster"`
	Dir     string       `json:"dir"`
	Serial  uint64       `json:"serial"`
	Bundles []bundleInfo `json:"bundles"`

	// Changes lists what the bundles change for the members that responded. Uncompared explains why any
	// others did not.
	Changes    []credential.Change `json:"changes,omitempty"`
	Uncompared string              `json:"uncompared,omitempty"`
	// ClientFile is the CA file for applications. Warnings lists reasons why common clients would reject the
	// certificates.
	ClientFile string   `json:"client_file"`
	Warnings   []string `json:"warnings,omitempty"`
	// Notes lists a refresh's findings, such as a revocation that it undid, and any edits that were included
	// automatically.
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
func printBundles(f *kit.Factory, tx *setup.Tx, members []bundle.Member, compared *comparison, notes ...string) error {
	a := bundlesAnswer{
		Cluster: tx.Name, Dir: tx.Path, Serial: tx.Serial, Bundles: []bundleInfo{}, ClientFile: tx.File(setup.ClientTrust), Warnings: tx.ClientWarnings(),
		Notes: notes,
	}
	if compared != nil {
		a.Changes = compared.changes
		a.Uncompared = compared.uncompared()
		a.Notes = append(a.Notes, compared.warnings...)
	}
	for _, warning := range addressWarnings(tx.Members) {
		f.Note("warning: " + warning)
		a.Notes = append(a.Notes, "warning: "+warning)
	}

	t := kit.Table("member", "endpoint", "peers", "bundle")
	var names []string
	for _, m := range members {
		file := tx.BundlePath(m.Name)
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
