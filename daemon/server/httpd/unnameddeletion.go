package httpd

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// checkUnnamedDeletion returns an error if r's key can see several collections. A user deletion that names none
// would then succeed, but leave the user's data in all except the default one. remedy says how to name one.
func (s *writes) checkUnnamedDeletion(r *request, read data.Read, remedy string) error {
	all, err := s.data.Collections(r.Context(), read)
	if err != nil {
		return err
	}

	visible := slices.DeleteFunc(all, func(name string) bool { return !r.key.MayUse(name) })
	if len(visible) > 1 {
		return api.BadField("collection", "is required to delete a user, because there are several collections; %s", remedy)
	}
	return nil
}

// unnamedDeletionCheck returns checkUnnamedDeletion for the lines of r. It must be used on the leader, whose state stays
// current after one linearizable read. Later lines therefore do not wait for a quorum.
func (s *writes) unnamedDeletionCheck(r *request) func() error {
	read := data.Read{Linearizable: true}
	return func() error {
		err := s.checkUnnamedDeletion(r, read, "send one line for each collection")
		if err != nil && api.ProblemOf(err).Code != api.CodeBadRequest {
			return &interruption{err}
		}
		read = data.Read{}
		return err
	}
}
