package mysql

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
)

// A hub that verifies certificates must not fall back to a connection without TLS, on which it would log in.
func TestOpen_SendsNothingToAServerWithoutTLS(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	received := make(chan int64, 1)
	go func() {
		defer close(received)
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		// The protocol, the version, the connection's id, the challenge, a filler, and only the capability of protocol 4.1.
		greeting := "\x0a" + "8\x00" + "\x01\x00\x00\x00" + "12345678" + "\x00" + "\x00\x02"
		_, _ = conn.Write(append([]byte{byte(len(greeting)), 0, 0, 0}, greeting...))
		n, _ := io.CopyN(io.Discard, conn, 1)
		received <- n
	}()
	o := Options{Addr: l.Addr().String(), Verify: &Verify{}, Password: func() (string, error) { return "secret", nil }}
	db, err := open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.pool.Close() }()
	if err := explain(db.check(t.Context()), &o); err == nil || !strings.HasPrefix(err.Error(), "MySQL offers no TLS") {
		t.Fatalf("got %v, want a refusal for lack of TLS", err)
	}
	if <-received != 0 {
		t.Error("the hub has answered the greeting")
	}
}

func TestExplain_NamesAccountsThatTheHubCannotUse(t *testing.T) {
	for want, err := range map[string]error{
		"REQUIRE X509":               &mysql.MySQLError{Number: erAccessDenied},
		"needs a cleartext password": mysql.ErrCleartextPassword,
	} {
		got := explain(err, &Options{User: "hub"}).Error()
		if !strings.Contains(got, want) || strings.Contains(got, "DSN") {
			t.Errorf("%v is explained as %q, want %q", err, got, want)
		}
	}
}
