// Package install has the commands that set up a cluster: init, bundle and start. They work on files of this machine, which
// packages setup and bundle describe.
package install
