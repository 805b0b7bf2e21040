// Package drill implements the commands that run drills, and the commands that inject and heal faults. It also
// starts the drills' local clusters.
package drill
