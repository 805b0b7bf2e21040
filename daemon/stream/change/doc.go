// Package change turns log entries into the lines of a change feed. It is pure: the same entry gives the same lines on
// every member.
//
// It contains the positions in a feed, the filter of a feed, and the conversion of the records of an entry. Records
// without an effect are left out: package apply stores which these are.
package change
