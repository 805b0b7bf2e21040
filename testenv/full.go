//go:build full || soak

package testenv

// Full reports whether the tests were built with the tag full, or with the tag soak, which includes it.
const Full = true
