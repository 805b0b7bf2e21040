package membership

import "slices"

// RestoreRole is a declared voter's part in creating a cluster from a backup. The values are part of the wire.
type RestoreRole uint32

// The roles.
const (
	RestoreNone    RestoreRole = iota // it belongs to a cluster or waits for one, or its binary is too old
	RestoreJoins                      // it is empty, and would join a cluster that another member restores
	RestoreWants                      // it is empty, has a backup, and may create a cluster
	RestoreRuns                       // it has begun to restore its backup
	RestoreForming                    // it has the restored data, and the cluster has had no leader yet
)

// IsEmpty reports whether a member with this role can be in the genesis of a restored cluster.
func (r RestoreRole) IsEmpty() bool {
	return r == RestoreJoins || r == RestoreWants || r == RestoreRuns
}

// restorer returns the declared voter that is to restore its backup, or "" if none has one.
//
// A member announces RestoreRuns before its last round of probes, and yields to any other that has done so. Two members
// therefore never both go ahead, even if one gets its backup late.
func (b Bootstrap) restorer() string {
	for _, m := range b.others() {
		if b.roleOf(m.Name) == RestoreRuns {
			return m.Name
		}
	}
	if b.Restore == RestoreRuns {
		return b.Name
	}

	for _, m := range b.Declared {
		if b.roleOf(m.Name) == RestoreWants {
			return m.Name
		}
	}
	return ""
}

func (b Bootstrap) roleOf(name string) RestoreRole {
	if name == b.Name {
		return b.Restore
	}
	if a := b.Answers[name]; a.Name == name {
		return a.Restore
	}
	return RestoreNone
}

// decideRestore is decideFresh for a cluster that restorer creates from a backup.
func (b Bootstrap) decideRestore(restorer string) BootstrapDecision {
	self := slices.IndexFunc(b.Declared, func(m Declared) bool { return m.Name == b.Name })
	if self < 0 {
		return refuse(BootstrapNotDeclared, "the topology file has no member named %s", b.Name)
	}

	var waiting []Waiting
	for _, m := range b.others() {
		a := b.Answers[m.Name]
		if b.roleOf(m.Name).IsEmpty() && a.Topology != b.Topology {
			return b.refuseTopology(a)
		}
		if why := b.notEmpty(m.Name, a); why != "" {
			waiting = append(waiting, Waiting{Name: m.Name, Reason: why})
		}
	}

	switch {
	case b.roleOf(restorer) == RestoreRuns && restorer != b.Name:
		waiting = append(waiting, Waiting{Name: restorer, Reason: "it is restoring a backup, and this member will then get the data from it"})
	case restorer != b.Name:
		waiting = append(waiting, Waiting{Name: restorer, Reason: "it will restore a backup once all voters respond with empty disks"})
	}
	if len(waiting) > 0 {
		return BootstrapDecision{Act: BootstrapWait, Waiting: waiting, Restorer: restorer}
	}

	b.Declared = slices.Concat(b.Declared[self:self+1], b.others())
	copy(b.Topology[len(b.Topology)-len(restoreMark):], restoreMark)
	d := b.make()
	d.Restorer = restorer
	return d
}

// notEmpty is notFresh for the genesis of a restored cluster.
func (b Bootstrap) notEmpty(name string, a Answer) string {
	switch {
	case a.Restore.IsEmpty():
		a.Kind = AnswerFresh // It needs no permission to create a cluster, because it only joins.
	case a.Kind == AnswerFresh:
		// Such a member would adopt the genesis, and then begin with no data.
		return "its tidald " + a.Version + " cannot join a restore; upgrade it"
	}
	return b.notFresh(name, a)
}
