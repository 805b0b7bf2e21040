package verbs

import (
	"fmt"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/tui/words"
)

// halfway is ctl.Failed for a command that has changed something before it failed. done says what.
func halfway(what string, err error, done string) error {
	return &ctl.ActionError{What: what, Err: err, Effect: api.EffectApplied, State: "changed, but not completely: " + done}
}

// unsaved is the error of a save or a copy, with the files that saver has put into the store before.
func unsaved(what string, err error, saver *backup.Saver) error {
	files, bytes := saver.Copied()
	if files == 0 {
		return ctl.Failed(what, err)
	}
	return halfway(what, err, fmt.Sprintf("the store has got %s of %s, which the same command does not copy again", count(files, "file"), words.Bytes(bytes)))
}
