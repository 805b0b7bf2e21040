package dev

import (
	"context"
	"fmt"
	"io"
	"regexp"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// pinRestore returns the value of --restore for the members. It replaces latest by its index, because a follower may add to the
// store while they start, and it tells the user if a full backup is not the end of the store. The members report all errors: those
// that have data ignore the flag.
func pinRestore(ctx context.Context, place string, notes io.Writer) string {
	dir, target, err := archive.Split(place)
	if plain := target == (archive.Target{}); place == "" || err != nil || !plain && !target.Latest {
		return place
	}
	store, err := backup.Open(dir)
	if err != nil {
		return place
	}
	l, err := archive.Locate(ctx, store, target)
	switch {
	case err != nil:
	case target.Latest && len(l.Segments) > 0:
		_, _ = fmt.Fprintf(notes, "the log in %s covers %s\n", dir, l.Range)
		return dir + "@" + archive.Target{Index: l.Range.LastIndex}.String()
	case !target.Latest:
		if r, further, _ := archive.Further(ctx, store, l.Backup); further {
			_, _ = fmt.Fprintf(notes, "warning: the newest full backup ends at index %d, but the log covers %s; --restore %s@latest restores all of it\n", l.Backup.Index, r, dir)
		}
	}
	return place
}

// restoreWarning matches a warning that has the attribute backup, in a log of text or of JSON.
var restoreWarning = regexp.MustCompile(`(?:level=WARN msg=|"level":"WARN","msg":)"([^"]*)".*(?: backup=|,"backup":)`)

// repeatRestoreWarnings tells the user once what the logs of the members warn about the backup, such as that it was ignored
// or is partial.
func repeatRestoreWarnings(logs string, notes io.Writer) {
	said := map[string]bool{}
	for _, m := range restoreWarning.FindAllStringSubmatch(logs, -1) {
		if !said[m[1]] {
			_, _ = fmt.Fprintln(notes, "warning:", m[1])
		}
		said[m[1]] = true
	}
}
