// Package drill implements the commands that run runbooks (drills, rolling restarts and rotations), and the
// commands that inject and heal faults. It also starts the drills' local clusters.
package drill
