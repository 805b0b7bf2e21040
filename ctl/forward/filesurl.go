package forward

import (
	"net/url"
	"regexp"
	"strings"
)

// drivePath matches the start of an absolute Windows path, with or without a URL's leading slash.
var drivePath = regexp.MustCompile(`^/?[A-Za-z]:[/\\]`)

// directoryOf returns the absolute directory that target refers to on the operating system goos. It returns
// false unless target is a file URL without a host. On Windows, target must include a drive letter, and may
// also be a plain path or have only two slashes, as in file://C:/changes.
func directoryOf(target, goos string) (dir string, ok bool) {
	if goos != "windows" {
		u, err := url.Parse(target)
		if err != nil || u.Scheme != "file" || u.Host != "" {
			return "", false
		}
		return u.Path, strings.HasPrefix(u.Path, "/")
	}
	if scheme, rest, _ := strings.Cut(target, ":"); strings.EqualFold(scheme, "file") {
		u, err := url.Parse("file:///" + strings.TrimLeft(rest, "/"))
		if err != nil {
			return "", false
		}
		target = u.Path
	}
	return strings.ReplaceAll(strings.TrimPrefix(target, "/"), "/", `\`), drivePath.MatchString(target)
}
