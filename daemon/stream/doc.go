// Package stream groups the packages that deliver changes to consumers: change feeds and the event hub.
//
// Package changefeed reads the log from a consumer's position, and package change converts each entry to the lines that
// the consumer receives. Start with Source.Open in changefeed.
//
// Package eventhub is a separate feature, which keeps the latest event of each cluster in a fleet.
//
// Two features with similar names are elsewhere. The ranked feed at GET /feed is in daemon/query, and the events that
// "tidalctl events" shows are recorded by daemon/model/journal.
package stream
