// Package fleet is the view model for `tidalctl fleet top`, which lists the clusters that report to an event
// hub, least healthy first.
//
// An Index builds each List incrementally, a Query selects Rows from it, and Build turns the visible rows
// into a Screen. Only the first two steps get slower as the fleet grows, so callers should run them in the
// background. The package does not read the clock or start goroutines.
package fleet
