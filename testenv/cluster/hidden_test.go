package cluster

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/ports"
	"github.com/tidaldb/tidal/testenv/process"
)

// hidden is a cluster of the members a, b and c, whose advertised HTTP addresses are of no use to clients: that of a refuses
// connections, that of b accepts them and is silent, and at that of c is a member of another cluster, also called c.
type hidden struct {
	*Cluster        // its Members have the addresses at which they do listen
	entry    string // the URL that clients use
	stop     map[string]func()
}

// operatorKey is the API key of a hidden cluster, which has all roles.
const operatorKey = "q7Zk2mV9xR4tLw8bN3cY6hJ1pD5sF0gA"

// These keys of a hidden cluster have one role each.
const (
	backupKey = "m4Tn8cW1zK6vB9xQ2rH5jL7dP0sG3fYe"
	readerKey = "e2Hs5uJ8aN1wC4yV7kR0tM3bX6qZ9gDf"
)

// withOperatorKey sends requests with operatorKey.
type withOperatorKey struct{}

func (withOperatorKey) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+operatorKey)
	r.Close = true // members are restarted
	return http.DefaultTransport.RoundTrip(r)
}

// startHidden starts the cluster. Its entry sends each request to the next of the members called behind that accepts a connection.
func startHidden(t *testing.T, behind ...string) *hidden {
	t.Helper()
	h := &hidden{Cluster: &Cluster{Dir: t.TempDir(), t: t, words: &lockedBuffer{}, http: &http.Client{Timeout: 10 * time.Second, Transport: withOperatorKey{}}}, stop: map[string]func(){}}
	port := ports.Reserve(t, 10)
	next := func() string {
		port++
		return "127.0.0.1:" + strconv.Itoa(port)
	}
	advertised := map[string]string{"a": next(), "b": next(), "c": next()}
	silent, err := net.Listen("tcp", advertised["b"])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = silent.Close() })
	h.write("other.yaml", fmt.Sprintf("members:\n  - {name: c, grpc_addr: %q, http_addr: %q}\n", next(), advertised["c"]))
	h.serve("other", "--config", "other.yaml", "--name", "c")

	topology := "drills: {enabled: true}\nshards: {count: 3, deadline: 8s}\nstatus: {member: 2s}\nauth: {peer_key_file: " + filepath.Join(h.Dir, "peer.key") + ", key_file: " + filepath.Join(h.Dir, "keys") + "}\nmembers:\n"
	for _, name := range []string{"a", "b", "c"} {
		grpc, bind := next(), next()
		topology += fmt.Sprintf("  - {name: %s, grpc_addr: %q, http_addr: %q, http_bind: %q}\n", name, grpc, advertised[name], bind)
		h.Members = append(h.Members, api.DevMember{Name: name, HTTP: "http://" + bind, GRPC: grpc})
	}
	h.write("peer.key", "0123456789abcdefghijklmnopqrstuv")
	h.write("keys", "operator read,write,operate,publish "+operatorKey+"\nbackup backup "+backupKey+"\nreader read "+readerKey+"\n")
	h.write("token", operatorKey)
	h.write("tidal.yaml", topology)
	for _, m := range h.Members {
		h.serve(m.Name, "--config", "tidal.yaml", "--name", m.Name)
	}
	for _, m := range append([]api.DevMember{{HTTP: "http://" + advertised["c"]}}, h.Members...) {
		h.Until(m.HTTP+" to be ready", func() error { return h.Get(m, "/readyz", nil) })
	}

	var turn atomic.Uint64
	entry := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite:       func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "members" },
		FlushInterval: -1,
		ErrorHandler:  func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
		Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, _ string) (conn net.Conn, err error) {
			first := int(turn.Add(1))
			for i := range behind {
				m := h.Member(behind[(first+i)%len(behind)])
				conn, err = new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(m.HTTP, "http://"))
				if err == nil {
					break
				}
			}
			return conn, err
		}},
	})
	t.Cleanup(entry.Close)
	h.entry = entry.URL
	return h
}

func (h *hidden) write(name, text string) {
	h.t.Helper()
	if err := os.WriteFile(filepath.Join(h.Dir, name), []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// serve runs tidald in the directory called name, with its pid in NAME.pid, and starts it again after each orderly end, as a
// service manager does. stop[name] kills it for good.
func (h *hidden) serve(name string, args ...string) {
	binary := Binary(h.t)
	h.stop[name] = process.Supervise(context.Background(), process.Service{
		PIDFile: name + ".pid",
		Command: func(ctx context.Context) *exec.Cmd {
			cmd := exec.CommandContext(ctx, binary, append([]string{"serve", "--data-dir", name}, args...)...)
			cmd.Dir, cmd.Stderr = h.Dir, h.words
			return cmd
		},
	})
	h.t.Cleanup(h.stop[name])
}

// tidalctl prepares a command whose only endpoint is the entry, and returns what collects its output.
func (h *hidden) tidalctl(ctx context.Context, args []string) (_ *exec.Cmd, out, notes *lockedBuffer) {
	cmd := exec.CommandContext(ctx, Ctl(h.t), args...)
	out, notes = &lockedBuffer{}, &lockedBuffer{}
	cmd.Dir, cmd.Stdout, cmd.Stderr = h.Dir, out, notes
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + h.Dir, "TIDALCTL_TOKEN_FILE=" + filepath.Join(h.Dir, "token"), "TIDALCTL_ENDPOINTS=" + h.entry}
	return cmd, out, notes
}

// contains reports whether a file below dir contains text.
func (h *hidden) contains(dir, text string) bool {
	files, _ := filepath.Glob(filepath.Join(h.Dir, dir, "*")) // the pattern is valid
	for _, file := range files {
		if b, err := os.ReadFile(file); err == nil && bytes.Contains(b, []byte(text)) {
			return true
		}
	}
	return false
}
