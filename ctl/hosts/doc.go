// Package hosts groups the packages that set up and change the machines on which a cluster runs.
//
// A member's settings and credentials start in the cluster directory on the operator's machine (package setup), and
// reach its host in a bundle (package bundle). Package job rolls out a change to all hosts, and runs its commands there
// through package ssh. Package rotation replaces credentials in a running cluster, and restoration restores a backup on
// all hosts.
//
// Start with setup/DESIGN.md, which explains how these packages keep a revoked credential from coming back, and what
// the smaller ones do. The commands themselves are in ctl/verbs/hosts and ctl/verbs/install.
package hosts
