package verdict

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// inRestoreStage returns the property of members that report one of the given stages of a restore.
func inRestoreStage(stages ...string) property {
	return func(_ *situation, r api.Region) bool {
		return r.Reachable && r.Identity != nil && slices.Contains(stages, r.Identity.RestoreStage)
	}
}

// restoring finds the members on which a restore is making progress. The value says what the first one is doing.
func restoring(s *situation) *found {
	if loading := s.members(inRestoreStage(api.RestoreLoading)); len(loading) > 0 {
		return &found{members: loading, value: "restoring a backup"}
	}

	stages := []string{api.RestoreFetching}
	if s.ClusterID != "" { // The restorer has finished, so those that still wait are about to fetch.
		stages = append(stages, api.RestoreWaiting)
	}
	fetching := s.members(inRestoreStage(stages...), not(full))
	return when(len(fetching) > 0, &found{members: fetching, value: "fetching the restored data"})
}

// restorerDown finds the restorer if the other voters have no source for its data.
func restorerDown(s *situation) *found {
	stalled := inRestoreStage(api.RestoreStalled)
	if s.Leader != nil || len(s.members(stalled)) == 0 {
		return nil
	}
	return &found{members: []string{s.first(stalled).Identity.Restorer}}
}

// unfinishedRestore finds the members that a restore has emptied, if none of them knows of a restorer. The value is its id.
func unfinishedRestore(s *situation) *found {
	isEmptied := func(_ *situation, r api.Region) bool { return r.Identity != nil && r.Identity.RestoreID != "" }
	knowsRestorer := func(_ *situation, r api.Region) bool { return r.Identity != nil && r.Identity.Restorer != "" }

	// A member that the restore has left out, or not reached, still reports the old cluster.
	isWhyClusterIsDown := s.ClusterID == "" || s.Leader == nil && len(s.voters(isEmptied)) > 0

	f := among(s.members(isEmptied))
	if f == nil || !isWhyClusterIsDown || len(s.members(knowsRestorer)) > 0 {
		return nil
	}
	f.value = s.first(isEmptied).Identity.RestoreID
	return f
}
