//go:build full || soak

package testenv

import "testing"

// The go command must record the tags in a test, or else the slow tests would be skipped with them too.
func TestFull_FollowsTheBuildConstraint(t *testing.T) {
	if !Full {
		t.Error("Full is false in a test that was built with the tag full or soak")
	}
}
