// Package operations implements the console's Operations tab, which shows active faults, all members'
// operations and the available drills. The tab is a pure function of the status and the poll results.
package operations
