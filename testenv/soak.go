//go:build soak

package testenv

// Soak reports whether the tests were built with the tag soak.
const Soak = true
