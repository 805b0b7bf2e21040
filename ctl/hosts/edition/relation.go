package edition

// Version is a bundle's position in its cluster's history.
type Version struct {
	Lineage
	// Serial increases each time a copy of the cluster directory writes bundles. Each copy counts on its own, so
	// it only orders the bundles of 0.4.0, which have nothing better.
	Serial uint64
	// Inferred is set if 0.4.0 wrote the bundle, in which case its edition is a hash of its files. Such an
	// edition proves nothing about ancestry, because a revocation returns the files to an earlier state.
	Inferred bool
}

// Relation is the causal order between a bundle and another version of its cluster's files.
type Relation int

// Of these relations, only Descends proves that the bundle accounts for every revocation in the other
// version.
const (
	Descends Relation = iota // the bundle is the same edition or a descendant
	Possible                 // it may be a descendant, but one side has no edition to confirm that
	Precedes                 // it is an ancestor
	Diverges                 // it was written independently
)

// RelationTo returns how v relates to the bundle that a host has installed.
func (v Version) RelationTo(installed Version) Relation {
	switch {
	case v.Inferred && installed.Inferred:
		return v.relationBySerial(installed)
	case v.Inferred && v.Serial < installed.Serial:
		return Precedes
	case v.Inferred:
		// 0.4.0 increments the serial number of any copy on every write, so a high number cannot outrank an
		// edition.
		return Diverges
	case installed.Inferred:
		return v.relationToInferred(installed)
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

// relationToInferred compares v with an installed 0.4.0 bundle, using v's latest 0.4.0 ancestor.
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
