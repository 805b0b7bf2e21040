// Package api defines the JSON requests and responses, error codes and header names of the HTTP API.
//
// Fields are stable: they are added, never renamed, removed or given another meaning. An unknown value is null, never
// 0. The only exceptions are three older numbers of a status row, which have the worst case for a member that does
// not respond. Ids are strings, times RFC 3339 in UTC, durations end in _ms, sizes in _bytes.
//
// Start with data.go for reads and writes, and with problem.go and codes.go for errors. The package imports nothing
// else from this repository.
package api
