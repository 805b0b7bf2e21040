package setup

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// These limits apply to an archive of a host's files. It may also include the member's data, whose large
// files are skipped.
const (
	maxSourceFile  = 4 << 20
	maxSourceBytes = 64 << 20
)

// A Source is a copy of one host's files. Its Sums come from the installed bundle, so they do not match any
// Files that were edited. A cluster that was set up by hand has no Origin, and lacks the files that it does
// not use.
type Source struct {
	Path string
	*bundle.Bundle
}

// IncompleteError reports that a copy contains a bundle's manifest but lacks one of its files.
type IncompleteError struct {
	Err  error
	Rest *bundle.Bundle // holds the remaining files
}

func (e *IncompleteError) Error() string { return e.Err.Error() }
func (e *IncompleteError) Unwrap() error { return e.Err }

// hostFiles reads a file from a copy, given its slash-separated path.
type hostFiles func(name string) ([]byte, error)

// ReadSource reads a directory, or an optionally gzipped tar archive such as a bundle. If where is "-", it
// reads the archive from stdin. Its errors never quote file contents.
func ReadSource(where string, stdin io.Reader) (Source, error) {
	read, err := openSource(where, stdin)
	if err != nil {
		return Source{}, err
	}

	b, err := read.bundle()
	return Source{where, b}, err
}

func openSource(where string, stdin io.Reader) (hostFiles, error) {
	if where == "-" {
		return unpackSource(stdin)
	}

	file, err := os.Open(where)
	if err != nil {
		return nil, errors.Unwrap(err) // The caller adds the path.
	}
	defer func() { _ = file.Close() }()

	if info, err := file.Stat(); err != nil || !info.IsDir() {
		return unpackSource(file)
	}
	return func(name string) ([]byte, error) { return os.ReadFile(filepath.Join(where, filepath.FromSlash(name))) }, nil
}

// unpackSource reads an archive into memory, so that no copy of the secrets is left on a disk.
func unpackSource(r io.Reader) (hostFiles, error) {
	const notAnArchive = "it is neither a directory nor a complete tar archive: %w"
	buffered := bufio.NewReader(r)
	magic, err := buffered.Peek(2)
	if errors.Is(err, io.EOF) {
		return nil, errors.New("it is empty")
	}

	r = buffered
	if bytes.Equal(magic, []byte{0x1f, 0x8b}) {
		r, err = gzip.NewReader(r)
	}
	if err != nil {
		return nil, fmt.Errorf(notAnArchive, err)
	}

	files := map[string][]byte{}
	var size int64
	for archive := tar.NewReader(r); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return below(files), nil
		}
		if err != nil {
			return nil, fmt.Errorf(notAnArchive, err)
		}

		name := path.Clean("/" + header.Name)
		if header.Typeflag == tar.TypeLink {
			files[name] = files[path.Clean("/"+header.Linkname)]
		}
		if header.Typeflag != tar.TypeReg || header.Size > maxSourceFile {
			continue
		}

		size += header.Size + int64(len(name)) + 512
		if size > maxSourceBytes {
			return nil, fmt.Errorf("it has more than %d bytes in small files; leave out the member's data", maxSourceBytes)
		}
		files[name], err = io.ReadAll(archive)
		if err != nil {
			return nil, fmt.Errorf(notAnArchive, err)
		}
	}
}

// below returns a reader for an archive's files, rooted at the topmost directory that contains tidal.yaml.
func below(files map[string][]byte) hostFiles {
	var roots []string
	for name := range files {
		if path.Base(name) == bundle.Settings {
			roots = append(roots, path.Dir(name))
		}
	}
	slices.SortFunc(roots, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })

	return func(name string) ([]byte, error) {
		if len(roots) > 0 && files[path.Join(roots[0], name)] != nil {
			return files[path.Join(roots[0], name)], nil
		}
		return nil, &fs.PathError{Op: "read", Path: name, Err: fs.ErrNotExist}
	}
}

// named reads the file that a setting refers to. An absolute path is a path on the host, so its suffixes are
// tried within the copy.
func (read hostFiles) named(setting string) ([]byte, error) {
	rest := strings.TrimPrefix(path.Clean("/"+setting), "/")
	for {
		content, err := read(rest)
		_, shorter, more := strings.Cut(rest, "/")
		if !errors.Is(err, fs.ErrNotExist) {
			return content, err
		}
		if !more {
			return nil, fmt.Errorf("it lacks %s, or has only a link to it; copy all of the member's files", setting)
		}
		rest = shorter
	}
}

func (read hostFiles) bundle() (*bundle.Bundle, error) {
	if _, err := read(StateFile); err == nil {
		return nil, errors.New("it is a cluster directory, which may be outdated; pass a copy of a host's files, such as those in " + bundle.SystemDir)
	}
	settings, err := read.named(bundle.Settings)
	if err != nil {
		return nil, err
	}

	b := &bundle.Bundle{Files: map[string][]byte{bundle.Settings: settings}}
	manifest, err := read(api.ManifestFile)
	if err == nil {
		b.Manifest, err = bundle.DecodeManifest(manifest)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	layout := bundle.Layout{}
	if b.Origin == "" || b.Adopted != nil {
		layout = bundle.LayoutOf(settings)
	}
	if b.Origin == "" {
		return b, read.byHand(b, layout)
	}

	var firstErr error
	for _, name := range bundle.Files() {
		b.Files[name], err = read.named(cmp.Or(layout[name], name))
		if unused := name == bundle.Certificate && b.Member.Plain; !unused {
			firstErr = cmp.Or(firstErr, err)
		}
	}
	if firstErr != nil {
		return nil, &IncompleteError{Err: firstErr, Rest: b}
	}
	return b, read.joinKey(b, layout)
}

// byHand fills b with the files of a member that was set up by hand, without a bundle.
func (read hostFiles) byHand(b *bundle.Bundle, layout bundle.Layout) (err error) {
	switch {
	case layout[bundle.APIKeys] == "":
		return errors.New("its settings have no auth.key_file; give the members an API key file first")
	case layout[bundle.Certificate] != "" && layout[bundle.Authorities] == "":
		return errors.New("its settings enable TLS, but have no tls.ca_file; set that to the members' CA first")
	}

	for _, name := range []string{bundle.Authorities, bundle.Certificate, bundle.PeerKeys, bundle.APIKeys} {
		if layout[name] == "" {
			continue
		}
		b.Files[name], err = read.named(layout[name])
		if err != nil {
			return err
		}
	}

	keys := credential.KeyFileOf(b.Files[bundle.APIKeys])
	_, secret, found := keys.WithRoles(auth.Operate, auth.Read, auth.Write)
	if !found {
		_, secret, found = keys.WithRoles(auth.Operate, auth.Read)
	}
	if !found {
		return fmt.Errorf("%s has no key with the roles operate and read, which tidalctl needs; add one on the hosts first", layout[bundle.APIKeys])
	}
	if own := keys.Secrets(OperatorKeyName)[""]; own != "" {
		secret = own
	}
	b.Files[bundle.OperatorKey] = []byte(secret + "\n")

	b.Seal()
	return read.joinKey(b, layout)
}

// joinKey appends the private key to b's certificate, if the member keeps it in a separate file.
func (read hostFiles) joinKey(b *bundle.Bundle, layout bundle.Layout) error {
	chain := keyfile.Text(b.Files[bundle.Certificate])
	if layout[bundle.PrivateKey] == "" || bytes.Contains(chain, []byte("PRIVATE KEY")) {
		return nil
	}

	key, err := read.named(layout[bundle.PrivateKey])
	b.Files[bundle.Certificate] = slices.Concat(bytes.TrimSpace(chain), []byte("\n"), keyfile.Text(key))
	return err
}
