// Package contexts decides which cluster a tidalctl command connects to, and with which credentials. A context is a
// named cluster in the contexts file. Flags, environment variables and a bundle installed on this machine can
// override it. The package reads local files, and sends no requests.
//
// Start reading at Selection in selection.go, whose Context method has the order of precedence. endpoints.go and
// credentials.go derive the addresses and keys from it. List, in list.go, edits the contexts file and preserves its
// comments.
package contexts
