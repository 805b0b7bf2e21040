package auth

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/authtest"
)

// A server that requires a client certificate is reached once the member's files are those of its authority.
func TestTLS_Outbound(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	theirs, ours := authtest.NewCA(t, dir, "theirs"), authtest.NewCA(t, dir, "ours")
	theirs.Issue(file("hub.cert"), file("hub.key"), time.Hour, "127.0.0.1")
	ours.Issue(file("cert"), file("key"), time.Hour, "a")
	hubFiles, _, _ := watching()
	hub, err := hubFiles.TLS(TLSFiles{Cert: file("hub.cert"), Key: file("hub.key"), CA: theirs.File, RequireClientCert: true})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS, server.Config.ErrorLog = hub.ForClients(), log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()

	r, _, _ := watching()
	member, err := r.TLS(TLSFiles{Cert: file("cert"), Key: file("key"), CA: ours.File})
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: member.Outbound()}
	get := func() error {
		resp, err := client.Get(server.URL)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	}
	if get() == nil {
		t.Error("a server of an unknown authority is trusted")
	}
	authority, err := os.ReadFile(theirs.File)
	if err != nil {
		t.Fatal(err)
	}
	put(t, ours.File, string(authority))
	theirs.Issue(file("cert"), file("key"), time.Hour, "a")
	r.Check()
	if err := get(); err != nil {
		t.Errorf("after the files were replaced: %v", err)
	}
}
