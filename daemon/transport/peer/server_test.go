package peer

import (
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// A caller without the key is refused before its request arrives, which would be stored first.
func TestServer_RefusesStrangersBeforeTheirRequest(t *testing.T) {
	b := startMember(t, 2, anyPort)
	c, err := grpc.NewClient("passthrough:///"+b.addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	call, err := c.NewStream(testContext(t), &grpc.StreamDesc{ClientStreams: true}, peerpb.Peer_Probe_FullMethodName)
	if err != nil {
		t.Fatal(err)
	}
	if err := call.RecvMsg(&peerpb.ProbeReply{}); status.Code(err) != codes.Unauthenticated {
		t.Errorf("a call without the key, whose request does not come: %v, want unauthenticated", err)
	}
}

// Connections cannot take all files of the process.
func TestServer_LimitsConnections(t *testing.T) {
	b := startMember(t, 2, anyPort, func(o *Options) { o.MaxConnections = 2 })
	for i := range 3 {
		c, err := net.Dial("tcp", b.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.SetReadDeadline(time.Now().Add(8 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 1)); (err == nil) != (i < 2) { // the server begins with its settings
			t.Errorf("connection %d of 2: %v", i+1, err)
		}
	}
	if got := count(t, b.metrics.connections.Refused); got != 1 {
		t.Errorf("%v connections were refused, want 1", got)
	}
}
