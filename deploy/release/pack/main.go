// Pack builds the Debian and RPM packages from a checkout, using only Go:
//
//	go -C deploy/release run ./pack
//
// It writes dist/tidal.deb and dist/tidal.rpm. As in a release, their contents are defined by
// goreleaser.yaml.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"
	"go.yaml.in/yaml/v3"
)

// repository is the repository root, relative to this module.
const repository = "../.."

// release is the part of goreleaser.yaml that describes the packages.
type release struct {
	Builds []program
	NFPMs  []struct {
		PackageName                                         string `yaml:"package_name"`
		Formats                                             []string
		Section, Maintainer, Description, Homepage, License string
		Contents                                            files.Contents
		Scripts                                             nfpm.Scripts
	}
}

type program struct {
	Main, Binary   string
	Flags, LDFlags []string
}

type options struct{ arch, version, out string }

func main() {
	var o options
	flag.StringVar(&o.arch, "arch", "amd64", "the `architecture` of the hosts: amd64 or arm64")
	flag.StringVar(&o.version, "version", "", "the `version` of the packages and their programs (default: the latest release in CHANGELOG.md, with +dev.TIME)")
	flag.StringVar(&o.out, "out", "dist", "the `directory` for the packages, absolute or below the repository")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := o.run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

func (o options) run(ctx context.Context) (err error) {
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; -help lists the flags", flag.Arg(0))
	}
	if o.arch != "amd64" && o.arch != "arm64" {
		return fmt.Errorf("-arch is %q; expected amd64 or arm64", o.arch)
	}
	if err := os.Chdir(repository); err != nil {
		return err
	}
	r, err := readRelease()
	if err != nil {
		return err
	}

	if o.version == "" {
		o.version, err = defaultVersion()
		if err != nil {
			return err
		}
	}

	work, err := os.MkdirTemp("", "tidal-pack-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()

	for _, p := range r.Builds {
		fmt.Printf("building %s for linux/%s\n", p.Binary, o.arch)
		if err := o.build(ctx, p, work); err != nil {
			return err
		}
	}
	for _, format := range r.NFPMs[0].Formats {
		if err := o.write(format, work); err != nil {
			return fmt.Errorf("write the %s package: %w", format, err)
		}
	}
	return nil
}

func readRelease() (r release, err error) {
	text, err := os.ReadFile("goreleaser.yaml")
	if err != nil {
		return r, fmt.Errorf("%w; the command is: go -C deploy/release run ./pack", err)
	}
	if err := yaml.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("goreleaser.yaml: %w", err)
	}
	if len(r.NFPMs) != 1 {
		return r, fmt.Errorf("goreleaser.yaml describes %d packages; expected 1", len(r.NFPMs))
	}
	return r, nil
}

// build puts a program into work, and its manual pages into work/man.
func (o options) build(ctx context.Context, p program, work string) error {
	flags := append(p.Flags, "-ldflags", strings.ReplaceAll(strings.Join(p.LDFlags, " "), "{{ .Version }}", o.version))
	compile := func(system, arch, to string) error {
		cmd := exec.CommandContext(ctx, "go", append(append([]string{"build", "-o", to}, flags...), p.Main)...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+arch)
		return execute(cmd)
	}

	built := filepath.Join(work, p.Binary)
	if err := compile("linux", o.arch, built); err != nil {
		return err
	}

	// Each program generates its own man pages, so a native build is needed too.
	if runtime.GOOS != "linux" || runtime.GOARCH != o.arch {
		built += ".native"
		if err := compile(runtime.GOOS, runtime.GOARCH, built); err != nil {
			return err
		}
	}
	return execute(exec.CommandContext(ctx, built, "docs", "man", "--dir", filepath.Join(work, "man")))
}

func execute(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

// write writes the package in one format, with the programs in work.
func (o options) write(format, work string) error {
	r, err := readRelease() // A packager changes what it is given, so each gets its own copy.
	if err != nil {
		return err
	}
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}

	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	path := filepath.Join(o.out, r.NFPMs[0].PackageName+"."+format)
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	if err := errors.Join(packager.Package(o.describe(r, work), file), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	fmt.Println(path)
	return nil
}

func (o options) describe(r release, work string) *nfpm.Info {
	described := r.NFPMs[0]
	contents := described.Contents
	for _, c := range contents {
		if strings.HasPrefix(c.Source, "man/") {
			c.Source = filepath.Join(work, c.Source)
		}

		// File modes in a checkout depend on the user's umask.
		c.FileInfo = &files.ContentFileInfo{Mode: 0o644}
		if c.Type == files.TypeDir {
			c.FileInfo.Mode = 0o755
		}
	}
	for _, p := range r.Builds {
		contents = append(contents, &files.Content{
			Source: filepath.Join(work, p.Binary), Destination: "/usr/bin/" + p.Binary, FileInfo: &files.ContentFileInfo{Mode: 0o755},
		})
	}

	return nfpm.WithDefaults(&nfpm.Info{
		Name: described.PackageName, Arch: o.arch, Platform: "linux", Version: o.version,
		Section: described.Section, Maintainer: described.Maintainer, Description: described.Description,
		Homepage: described.Homepage, License: described.License,
		Overridables: nfpm.Overridables{Contents: contents, Scripts: described.Scripts},
	})
}
