package dev

import (
	"context"
	"fmt"
	"io"
	"regexp"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// pinRestore returns the --restore value to pass to the members. It resolves "latest" to a fixed index,
// because a backup follower may add to the store while they start. Errors are left to the members, because
// those that have data ignore the flag.
func pinRestore(ctx context.Context, place string, notes io.Writer) string {
	dir, target, err := archive.Split(place)
	if place == "" || err != nil || !target.Latest {
		return place
	}
	store, err := backup.Open(dir)
	if err != nil {
		return place
	}
	l, err := archive.Locate(ctx, store, target)
	if err != nil || len(l.Segments) == 0 {
		return place
	}

	_, _ = fmt.Fprintf(notes, "the log in %s covers %s\n", dir, l.Range)
	return dir + "@" + archive.Target{Index: l.Range.LastIndex}.String()
}

// restoreWarning matches a warning with a "backup" attribute, in a text or JSON log.
var restoreWarning = regexp.MustCompile(`(?:level=WARN msg=|"level":"WARN","msg":)"([^"]*)".*(?: backup=|,"backup":)`)

// repeatRestoreWarnings prints each backup warning in the members' logs once, such as that the backup was
// ignored or is partial.
func repeatRestoreWarnings(logs string, notes io.Writer) {
	said := map[string]bool{}
	for _, m := range restoreWarning.FindAllStringSubmatch(logs, -1) {
		if !said[m[1]] {
			_, _ = fmt.Fprintln(notes, "warning:", m[1])
		}
		said[m[1]] = true
	}
}
