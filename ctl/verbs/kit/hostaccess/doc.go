// Package hostaccess gives commands access to a cluster's hosts. It connects the packages in ctl/hosts to a command's
// context, terminal and timeout, and converts their errors to command errors.
//
// A command that changes the hosts first opens the cluster directory with Directories, and then gets an SSH runner
// and a job from Hosts. Start reading at those two types, in directories.go and hosts.go.
package hostaccess
