// Package proxy sends requests of the HTTP interface from one member to another, over gRPC. Members use it for the
// requests of clients that another member must run, and for their own questions.
//
// Guarantees: a request is sent at most once, and an error says whether it may have run; the callee runs it as
// if a client had sent it there, except that it never forwards it again; a fault of a drill cuts requests as it cuts
// everything else between two members, but for those that PassesFaults names and those of Relay.
//
// Client is the calling side and keeps one connection to each member, apart from that of package peer, so that a large
// request never delays a heartbeat. Server is the other side. Callers: httpd, daemon (wiring).
package proxy
