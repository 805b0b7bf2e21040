package edition

// Version is the place of a bundle in the history of its cluster.
type Version struct {
	Lineage
	// Serial grows each time that a copy of the operator's directory writes bundles.
	Serial uint64
	// Inferred is set if 0.4.0 has written the bundle, whose edition is then a hash of its files. That proves nothing about what its
	// author knew, because a revocation returns the files to an earlier content.
	Inferred bool
}

// Relation is how a bundle relates to other files of its cluster.
type Relation int

// The relations. Only Descends proves that the author of the bundle knew every revocation in the other files.
const (
	Descends Relation = iota // it was made from them, or is of their edition
	Possible                 // it may descend from them, but one side has no edition that could confirm it
	Precedes                 // they were made from it
	Diverges                 // it was made without knowing them
)

// RelationTo returns how v relates to the bundle that a host has installed.
func (v Version) RelationTo(installed Version) Relation {
	switch {
	case v.Inferred && installed.Inferred:
		return v.relationBySerial(installed)
	case v.Inferred && v.Serial < installed.Serial:
		return Precedes
	case v.Inferred:
		// 0.4.0 raises the serial number of any copy each time it writes, so a high number shows nothing against an edition.
		return Diverges
	case installed.Inferred:
		return v.relationToInferred(installed)
	case v.Edition == installed.Edition && v.Serial < installed.Serial:
		return Precedes
	case v.Knows(installed.Edition):
		return Descends
	case installed.Knows(v.Edition):
		return Precedes
	}
	return Diverges
}

func (v Version) relationBySerial(installed Version) Relation {
	switch {
	case v.Serial < installed.Serial:
		return Precedes
	case v.Serial == installed.Serial && v.Edition != installed.Edition:
		return Diverges
	}
	return Possible
}

// relationToInferred goes by the last bundles of 0.4.0 that the author of v had.
func (v Version) relationToInferred(installed Version) Relation {
	hadTheseFiles := v.Knows(installed.Edition)
	switch {
	case hadTheseFiles && v.Earlier == installed.Serial:
		return Descends
	case hadTheseFiles, v.Earlier > installed.Serial:
		return Possible
	}
	return Diverges
}
