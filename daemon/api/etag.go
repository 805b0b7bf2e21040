package api

import "fmt"

// ParamConditional is a query parameter that clients set to "true" when they send If-Match or If-None-Match.
// Members running 0.2.0 or earlier would silently ignore these headers, but they reject the unknown
// parameter.
const ParamConditional = "conditional"

// ETag returns the item's quoted entity tag. It changes with the version, the signal count and the embedding
// dimension, but not as scores decay. Conditional writes compare only the version.
func (a ItemAnswer) ETag() string {
	var signals uint64
	for _, s := range a.Signals {
		signals += s.Count
	}
	return entityTag(a.Version, signals, a.Dimension)
}

// ETag returns the quoted entity tag of the collection's settings. It changes with the version, InUse and the
// dimension. Conditional writes compare only the version.
func (a CollectionAnswer) ETag() string {
	var inUse uint64
	if a.InUse {
		inUse = 1
	}
	return entityTag(a.Version, inUse, a.Dimension)
}

// entityTag returns version in quotes. use and dimension can change without a new version, so they are
// appended after dots if set.
func entityTag(version, use uint64, dimension *int) string {
	switch {
	case dimension != nil:
		return fmt.Sprintf(`"%d.%d.%d"`, version, use, *dimension)
	case use != 0:
		return fmt.Sprintf(`"%d.%d"`, version, use)
	}
	return fmt.Sprintf(`"%d"`, version)
}
