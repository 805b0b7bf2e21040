package install

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewBundleCmd makes "tidalctl bundle".
func NewBundleCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "bundle",
		Short: "Write and install the files with which hosts start their members",
		Long: `A bundle is one file with the settings, the keys and the certificate of a member. The
commands add, write and remove work in the directory of "tidalctl init", and install works
on a host. None of them contacts the cluster.`,
		Example: "  tidalctl bundle add db4.example\n  tidalctl bundle write\n  tidalctl bundle install db1.bundle",
	}, newBundleAddCmd(f), newBundleWriteCmd(f), newBundleRemoveCmd(f), newBundleInstallCmd(f))
}

// dirFlag gives cmd the flag --dir for the directory of init.
func dirFlag(cmd *cobra.Command, path *string) {
	cmd.Flags().StringVar(path, "dir", "", kit.UsageSetupDir)
	kit.FlagFiles(cmd, "dir")
}

func newBundleWriteCmd(f *kit.Factory) *cobra.Command {
	var path string
	open := func() (*setup.Dir, error) {
		d, err := f.SetupDir(path)
		if err != nil {
			return nil, err
		}
		return d, unusable(d, d.Check(time.Now()))
	}

	cmd := &cobra.Command{
		Use:   "write",
		Short: "Write all bundles again, after you have edited the settings or the keys",
		Long: `Check tidal.yaml and api.keys in the directory of init, and write the bundle of every member
again. Then run "tidalctl bundle install" on each host.`,
		Example:     "  tidalctl bundle write",
		Annotations: ctl.ImpactChange.Annotation(),
		RunE: func(*cobra.Command, []string) error {
			d, err := open()
			if err == nil {
				err = d.WriteBundles()
			}
			if err != nil {
				return ctl.Failed("the bundles were not written", err)
			}

			defer f.Note("next, copy each bundle to its host, and run there: sudo tidalctl bundle install BUNDLE")
			return printBundles(f, d, d.Members)
		},
	}
	dirFlag(cmd, &path)
	return f.WithPreview(cmd, func(context.Context, []string) ([]api.Check, error) {
		d, err := open()
		if err != nil {
			return nil, err
		}
		return []api.Check{kit.Effect("the bundles in %s would be written again", d.Path)}, nil
	})
}

func newBundleRemoveCmd(f *kit.Factory) *cobra.Command {
	var path string
	open := func(name string) (*setup.Dir, error) {
		d, err := f.SetupDir(path)
		if err != nil {
			return nil, err
		}

		names := memberNames(d)
		if !slices.Contains(names, name) {
			return nil, &ctl.NotFoundError{Kind: "bundle", Name: name, Nearest: api.Nearest(name, names)}
		}
		return d, nil
	}
	offer := kit.Names(func(ctx context.Context) []kit.Offer {
		d, err := f.SetupDir(path)
		if err != nil {
			return nil
		}
		return kit.Fixed(memberNames(d)...)(ctx)
	})

	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Delete the bundle of a member that has left the cluster",
		Long: `Delete the bundle and the certificate of a member from the directory of init, and its
endpoint from the context. Run it after "tidalctl members remove". It revokes nothing: if
the host is no longer yours, rotate the keys and the authority.`,
		Example:           "  tidalctl bundle remove db4",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: offer.First,
		RunE: func(_ *cobra.Command, args []string) error {
			const notRemoved = "the bundle was not removed"
			d, err := open(args[0])
			if err != nil {
				return ctl.Failed(notRemoved, err)
			}

			m, _ := d.Member(args[0])
			if err := d.Remove(m.Name); err != nil {
				return ctl.Failed(notRemoved, err)
			}
			updateContexts(f, d, m.URL(), "")
			f.Note("removed the bundle of " + m.Name + "; these remain:")
			return printBundles(f, d, d.Members)
		},
	}
	dirFlag(cmd, &path)
	return f.WithPreview(cmd, func(_ context.Context, args []string) ([]api.Check, error) {
		_, err := open(args[0])
		return []api.Check{kit.Effect("the bundle and the certificate of %s would be deleted", args[0])}, err
	})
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

// updateContexts takes one endpoint out of the contexts that use d, and puts another one in, so that they still reach the cluster
// when all of its first members have left. Either may be empty. The bundles are written by then, so a failure is only noted.
func updateContexts(f *kit.Factory, d *setup.Dir, removed, added string) {
	contexts, err := f.Contexts()
	for _, c := range contexts.Contexts {
		if c.CAFile != d.File(bundle.Authorities) {
			continue
		}

		endpoints := slices.DeleteFunc(slices.Clone(c.Endpoints), func(e string) bool { return e == removed })
		if added != "" && !slices.Contains(endpoints, added) {
			endpoints = append(endpoints, added)
		}
		if len(endpoints) > 0 && !slices.Equal(endpoints, c.Endpoints) {
			err = errors.Join(err, contexts.SetEndpoints(c.Name, endpoints))
		}
	}
	if err != nil {
		f.Note(fmt.Sprintf("the endpoints of the context were not updated: %v", err))
	}
}

// bundlesAnswer lists bundles in the directory of a cluster.
type bundlesAnswer struct {
	Cluster string       `json:"cluster"`
	Dir     string       `json:"dir"`
	Serial  uint64       `json:"serial"`
	Bundles []bundleInfo `json:"bundles"`
}

type bundleInfo struct {
	Member   string `json:"member"`
	Host     string `json:"host"`
	Endpoint string `json:"endpoint"`
	GRPCAddr string `json:"grpc_addr"`
	File     string `json:"file"`
}

func printBundles(f *kit.Factory, d *setup.Dir, members []bundle.Member) error {
	a := bundlesAnswer{Cluster: d.Name, Dir: d.Path, Serial: d.Serial, Bundles: []bundleInfo{}}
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
