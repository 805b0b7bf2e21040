package drill

import (
	"errors"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/tui/words"
)

// adviseOnForeignDir corrects the advice of err for a --dir that is not the directory of the context. The directory of another cluster
// looks outdated to the members, and the usual remedy would refresh the context's own directory instead.
func adviseOnForeignDir(err error, dir *setup.Dir, context string) error {
	failure, isAction := errors.AsType[*ctl.ActionError](err)
	refused, isRefusal := errors.AsType[*ctl.RefusedError](err)
	if !isAction || !isRefusal || refused.Code != kit.CodeStaleDirectory {
		return err
	}

	advised := *failure
	advised.Try = []string{
		"tidalctl context list  # the members of " + words.Quote(context) + " were asked; if --dir belongs to another cluster, choose that cluster with -c",
		kit.RefreshCommand(dir, "") + "  # if the directory is an old copy",
	}
	return &advised
}
