// Package about has the commands about tidalctl itself: its version, its contexts, and the codes that it explains.
//
// Caller: package verbs.
package about
