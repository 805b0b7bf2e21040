package httpd

import (
	"bufio"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// A stream outlives what bounds a request and its answer.
func TestEvents_FollowHasNoEnd(t *testing.T) {
	m := opstest.New(t, opstest.Genesis("us-east"), "us-east")
	client := proxy.New(proxy.Options{})
	parts := m.Parts(t, opstest.Options{Remote: client, Journal: journal.New(journal.Options{Boot: 1})})
	const bound = 50 * time.Millisecond
	s := New(Options{Self: parts.Self, Cluster: parts.Cluster, Data: parts.Data, Ops: parts.Ops, Client: client, Heartbeat: bound / 2})
	s.http.ReadTimeout, s.http.WriteTimeout = bound, bound
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(ln) }()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+ln.Addr().String()+"/cluster/events?follow", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	lines := bufio.NewScanner(resp.Body)
	for time.Since(start) < 4*bound {
		if !lines.Scan() {
			t.Fatalf("the stream ended after %s: %v", time.Since(start), lines.Err())
		}
	}
	resp.Body.Close()
	if err := errors.Join(s.Stop(t.Context()), <-served); err != nil {
		t.Error(err)
	}
}
