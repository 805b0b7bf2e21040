package archive

import "github.com/tidaldb/tidal/daemon/backup"

// Furthest returns the plan that restores the most entries of a history, with or without the log. ok is false if none
// of the backups belongs to that history.
func Furthest(history string, backups []backup.Backup, log []Segment) (_ Plan, ok bool) {
	ends := endsOf(history, backups, log)
	if len(ends) == 0 {
		return Plan{}, false
	}
	return ends[0], true
}
