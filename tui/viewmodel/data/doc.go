// Package data implements the console's Data tab, which shows collections, search results and a user's
// personalized feed. The tab is a pure function of the poll results.
package data
