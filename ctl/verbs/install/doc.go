// Package install implements the commands that set up a cluster: init, bundle and start. They operate on
// local files, which packages setup and bundle describe.
package install
