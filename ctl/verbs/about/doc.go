// Package about implements the version, context and explain commands, and the parts of config and keys that
// do not modify the hosts.
package about
