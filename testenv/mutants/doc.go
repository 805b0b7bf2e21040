// Package mutants holds known bugs as patches, one file each. A test that cannot fail proves nothing, so
// `.ci/run deep` builds every bug and fails if the test that a patch names does not find it.
//
// Production code contains none of this: Overlay applies a patch to copies of the files, and the go command
// builds the copies instead. README.md says how to add and refresh a patch.
package mutants
