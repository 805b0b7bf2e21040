// Package server groups the packages that implement a member's HTTP API.
//
// Package httpd decodes each request and either runs it or forwards it to another member. Its handlers leave the work
// to other packages: data executes client reads and writes, ops executes administrative commands, and status reports on
// the member and the cluster. Change feeds and the event hub are implemented in daemon/stream.
//
// Package openapi generates the OpenAPI document. Package logqueue keeps blocked log output from stalling the member,
// and throttle slows the member down during a local drill.
//
// Start with the route table in httpd/routes.go, and follow a handler from there.
package server
