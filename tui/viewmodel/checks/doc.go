// Package checks implements the console's Checks tab, which shows doctor's findings, the backups and the
// recovery point. The tab is a pure function of the status and the poll results.
package checks
