// Package feeds implements the console's Feeds tab, which shows the change feeds, their consumer lag and the
// selected feed's newest changes. The tab is a pure function of the poll results.
package feeds
