// Package members implements the commands that manage a cluster's members, leadership and upgrades: members,
// join, promote, leader and upgrade.
//
// Start reading at members.go, which lists the subcommands of "tidalctl members". memberchange.go removes,
// promotes and demotes a member, and promote.go transfers leadership. "members add" sets up a host over SSH, so
// it is in ctl/verbs/hosts, and calls JoinMember for the join itself.
package members
