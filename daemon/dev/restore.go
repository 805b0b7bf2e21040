package dev

import (
	"fmt"
	"io"
	"regexp"
)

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
