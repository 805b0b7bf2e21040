// Package drill has the commands that run runbooks, which are the drills, the rolling restart and the rotations, and those that
// begin and end faults. It also starts the local clusters of drills.
//
// Caller: package verbs.
package drill
