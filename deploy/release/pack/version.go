package main

import (
	"errors"
	"os"
	"regexp"
	"time"
)

// releaseHeading matches the heading of a release in CHANGELOG.md, which lists the latest release first.
var releaseHeading = regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+)\s*$`)

// defaultVersion returns the version of the packages that are built now from the working directory. It does not read
// the tags, because a copy of the repository may have none.
func defaultVersion() (string, error) {
	changelog, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		return "", err
	}
	return snapshotVersion(string(changelog), time.Now())
}

// snapshotVersion returns a version such as 1.2.3+dev.20260102150405. Both dpkg and rpm sort it after the latest release
// and after earlier snapshots, but before the next release and its candidates, so each of those steps is an upgrade.
func snapshotVersion(changelog string, now time.Time) (string, error) {
	heading := releaseHeading.FindStringSubmatch(changelog)
	if heading == nil {
		return "", errors.New(`CHANGELOG.md has no heading of a release, such as "## 1.2.3"; pass -version`)
	}
	return heading[1] + "+dev." + now.UTC().Format("20060102150405"), nil
}
