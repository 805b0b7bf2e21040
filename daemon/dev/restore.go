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
// because a backup follower may add to the store while they start. It also warns if the store has writes
// after the chosen full backup. Errors are left to the members, because those that have data ignore the flag.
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
