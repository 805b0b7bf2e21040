// Package place parses the location of a backup store, as written by an operator.
//
// A store is a bucket or a directory. Almost any string is a valid directory name, so the package rejects the
// ones that other tools treat as remote locations, such as nas:/orders. It also detects directories whose
// file system is not mounted.
package place

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// BucketScheme is the prefix of a bucket URL.
const BucketScheme = "s3://"

// Place is the location of a store. Exactly one field is set.
type Place struct {
	Bucket string // s3://BUCKET/PREFIX
	Dir    string // an absolute path
}

// String returns the place in a form that means the same in any working directory.
func (p Place) String() string { return p.Bucket + p.Dir }

// Origin is the context in which a location is interpreted.
type Origin struct {
	Base   string                 // base for relative paths; defaults to the working directory
	Home   string                 // for ~ and $HOME; empty if there is none
	Exists func(path string) bool // reports whether there is a directory at an absolute path
}

// Here returns the Origin for a location read from a file in the directory base, or from the command line if
// base is empty.
func Here(base string) Origin {
	home, _ := os.UserHomeDir() // A service may have none.
	return Origin{Base: base, Home: home, Exists: isDir}
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// MistakeError reports a location that would be treated as a local directory, but was probably meant as
// something else.
type MistakeError struct {
	Text   string
	Reason string // what the text looks like, and what to write instead
}

func (e *MistakeError) Error() string {
	return fmt.Sprintf("the store %q %s; for a directory of that name, begin the path with ./", e.Text, e.Reason)
}

// SchemeError reports a URL with an unsupported scheme.
type SchemeError struct{ Scheme string }

func (e *SchemeError) Error() string {
	// The rest of the URL may have a password.
	return fmt.Sprintf("the store begins with %q; expected a directory or %sBUCKET/PREFIX. To use other storage, mount it and specify the directory", e.Scheme+"://", BucketScheme)
}

// Parse parses a store location, which must not be empty. It may return a *MistakeError or a *SchemeError. An
// existing directory is accepted however unlikely its name, because earlier releases may have created a store
// there.
func (o Origin) Parse(text string) (Place, error) {
	if text == "" {
		return Place{}, errors.New("no backup directory was given")
	}
	if IsBucket(text) {
		return Place{Bucket: text}, nil
	}
	if scheme, _, isURL := strings.Cut(text, "://"); isURL {
		return Place{}, &SchemeError{Scheme: scheme}
	}

	literal, err := o.absolute(text)
	if err != nil {
		return Place{}, err
	}
	rest, inHome := cutHome(text)
	reason := o.mistakeIn(text)
	switch {
	case reason == "" && !inHome, o.Exists(literal):
		return Place{Dir: literal}, nil
	case inHome && filepath.IsAbs(o.Home):
		return Place{Dir: filepath.Join(o.Home, rest)}, nil
	case inHome:
		reason = "is relative to the home directory, but this process has none; use the full path"
	}
	return Place{}, &MistakeError{Text: text, Reason: reason}
}

// Resolve is like Parse, for a location in a file that has other uses too. It returns invalid text unchanged,
// so that only the commands that open the store fail.
func (o Origin) Resolve(text string) string {
	p, err := o.Parse(text)
	if err != nil {
		return text
	}
	return p.String()
}

// IsBucket reports whether text is a bucket URL.
func IsBucket(text string) bool { return strings.HasPrefix(text, BucketScheme) }

func (o Origin) absolute(path string) (string, error) {
	if o.Base != "" && !filepath.IsAbs(path) {
		path = filepath.Join(o.Base, path)
	}
	return filepath.Abs(path)
}

// cutHome returns the rest of a path that begins with a name of the home directory.
func cutHome(text string) (rest string, found bool) {
	first, rest, _ := strings.Cut(filepath.ToSlash(text), "/")
	return rest, first == "~" || first == "$HOME" || first == "${HOME}"
}

// These match the first element of a relative path.
var (
	bucketTypo = regexp.MustCompile(`(?i)^\s*(s3[an]?|arn):|\.amazonaws\.com$`)
	drive      = regexp.MustCompile(`^([A-Za-z]:($|\\)|\\\\)`)
	// A shell, Kubernetes or Windows variable, or another user's home directory.
	unexpanded = regexp.MustCompile(`^(\$[A-Za-z_{(]|%\w+%|~)`)
	// The colon of a time of day, as in backup-2026-12-25T14:02, does not follow the name of a host.
	timeOfDay = regexp.MustCompile(`^[^:]*\d\d:\d\d($|\D)`)
)

// mistakeIn returns the reason why text is probably not meant as a local directory, or "" if it looks fine.
func (o Origin) mistakeIn(text string) string {
	const mountIt = "; mount the share and specify its directory"
	if filepath.VolumeName(text) != "" { // Only on Windows.
		return ""
	}

	if share, found := strings.CutPrefix(text, "//"); found {
		if host, _, _ := strings.Cut(share, "/"); !o.Exists("/" + host) {
			return "looks like a share on another machine" + mountIt
		}
	}

	first, rest, _ := strings.Cut(filepath.ToSlash(text), "/")
	lacksColon := strings.EqualFold(first, "s3") && strings.HasPrefix(rest, "/")
	switch {
	case bucketTypo.MatchString(first), lacksColon:
		return "looks like a bucket; write " + BucketScheme + "BUCKET/PREFIX"
	case drive.MatchString(first):
		return "is a Windows path" + mountIt
	case unexpanded.MatchString(first):
		return "begins with " + first + ", which only a shell would expand; use the full path"
	case strings.Contains(first, ":") && !timeOfDay.MatchString(first):
		return "looks like a path on another machine" + mountIt
	case rest != "" && strings.Trim(first, ` "'`) == "" && first != "":
		return "begins with a space or a quotation mark"
	}
	return ""
}

// Doubt returns the element of a directory's path that suggests a mistake which an earlier release has accepted, as nas: does in
// /home/ann/nas:/orders. It is empty if there is none.
func (p Place) Doubt() string {
	path := strings.TrimPrefix(p.Dir, filepath.VolumeName(p.Dir))
	for element := range strings.SplitSeq(filepath.ToSlash(path), "/") {
		if strings.HasSuffix(element, ":") || bucketTypo.MatchString(element) || drive.MatchString(element) || unexpanded.MatchString(element) {
			return element
		}
	}
	return ""
}

// HasStore reports whether dir contains a backups directory, which holds the descriptions or, in an encrypted
// store, the marker.
func HasStore(dir string) bool { return isDir(filepath.Join(dir, "backups")) }
