//go:build soak && linux

package clients

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/authtest"
	"github.com/tidaldb/tidal/testenv/cluster"
	"github.com/tidaldb/tidal/testenv/ports"
	"github.com/tidaldb/tidal/testenv/process"
)

// The secrets of the keys of the secure member. Only the second key has a rate.
const (
	shopKey    = "shop-0123456789abcdef0123456789abcdef"
	limitedKey = "limited-0123456789abcdef0123456789abcdef"
)

// site is a running cluster, and what a client needs for it.
type site struct {
	endpoints      []string
	key, authority string
}

func siteOf(c *cluster.Cluster) (s site) {
	for _, m := range c.Members {
		s.endpoints = append(s.endpoints, m.HTTP)
	}
	return s
}

// startSecure starts a single member with keys, and with a certificate of a private authority.
func startSecure(t *testing.T, tidald string) site {
	dir, address := t.TempDir(), ports.Addr(t)
	authtest.NewCA(t, dir, "ca").Issue(filepath.Join(dir, "member.pem"), filepath.Join(dir, "member.key"), 24*time.Hour, "127.0.0.1")
	write(t, filepath.Join(dir, "api.keys"), "shop read,write,search,signal "+shopKey+"\nlimited read,write "+limitedKey+"\n")
	write(t, filepath.Join(dir, "tidal.yaml"), fmt.Sprintf(`
tls: {cert_file: member.pem, key_file: member.key, ca_file: ca.pem}
auth: {key_file: api.keys, rates: {limited: 2}}
members: [{name: a, http_addr: %q, grpc_addr: %q}]
`, address, ports.Addr(t)))

	var log strings.Builder
	started := false
	cmd := exec.Command(tidald, "serve", "--config", "tidal.yaml", "--name", "a", "--data-dir", filepath.Join(dir, "data"))
	cmd.Dir, cmd.Stderr = dir, &log
	member, err := process.Start(cmd)
	must(t, err)
	t.Cleanup(func() {
		member.End(syscall.SIGTERM)
		if !started {
			t.Logf("the log of the secure member:\n%s", &log)
		}
	})

	s := site{endpoints: []string{"https://" + address}, key: shopKey, authority: filepath.Join(dir, "ca.pem")}
	s.prepare(t, "ready", api.Schema{}) // The client retries until the member has started.
	started = true
	return s
}

type collection = client.Collection[map[string]any]

// collection returns a collection through which the test itself writes and checks.
func (s site) collection(t testing.TB, name string) *collection {
	t.Helper()
	c, err := client.New(client.Options{Endpoints: s.endpoints, Token: s.key, TLS: trusting(t, s.authority)})
	must(t, err)
	t.Cleanup(c.CloseIdleConnections)
	return client.NewCollection[map[string]any](c, name).Linearizable()
}

func patient(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// prepare creates a collection with the item i0, and returns it with a task that writes 100 views of that item.
func (s site) prepare(t testing.TB, name string, schema api.Schema) (*collection, task) {
	t.Helper()
	shop := s.collection(t, name)
	_, err := shop.Declare(patient(t), schema)
	must(t, err)
	_, err = shop.PutItems(patient(t), []client.Item[map[string]any]{{ID: "i0", Attrs: map[string]any{}}})
	must(t, err)
	return shop, task{Do: "write", Endpoints: s.endpoints, Key: s.key, Authority: s.authority, Collection: name, Signals: 100, Items: 1}
}

func wantViews(t testing.TB, shop *collection, id string, want int) {
	t.Helper()
	item, err := shop.Item(patient(t), id)
	must(t, err)
	if got := int(item.Signals["view"].Count); got != want {
		t.Errorf("the cluster has counted %d views, want %d", got, want)
	}
}

// smallDisk mounts 64 MiB at dir, and returns a function that fills it except for so many bytes; 0 empties it again.
func smallDisk(t *testing.T, dir string) (leave func(free int64) error) {
	if os.Geteuid() != 0 {
		t.Skip("mounting a small disk needs root")
	}
	must(t, os.Mkdir(dir, 0o700))
	if err := syscall.Mount("tidal", dir, "tmpfs", 0, "size=64m"); err != nil {
		t.Skipf("mount: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })

	ballast := filepath.Join(dir, "ballast")
	return func(free int64) error {
		if free == 0 {
			return os.Remove(ballast)
		}
		var disk syscall.Statfs_t
		if err := syscall.Statfs(dir, &disk); err != nil {
			return err
		}
		return os.WriteFile(ballast, make([]byte, int64(disk.Bavail)*disk.Bsize-free), 0o600)
	}
}
