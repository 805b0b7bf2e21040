//go:build soak && linux

package clients

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/cluster"
	"github.com/tidaldb/tidal/testenv/ports"
)

func (b bed) pythonServers(t *testing.T) {
	const gunicorn = "gunicorn --preload --workers 3 --threads 2 --timeout 300 --bind 127.0.0.1:%d "
	c := cluster.Start(t, b.tidald, cluster.Options{})

	var apps []string
	for _, command := range []string{
		gunicorn + "wsgi:sync_views",
		gunicorn + "wsgi:async_views",
		"uvicorn --no-access-log --port %d asgi:app",
	} {
		port := freePort(t)
		args := strings.Fields("-m " + fmt.Sprintf(command, port))
		apps = append(apps, startApp(t, c, b.project, port, b.python, args...))
	}
	visitDuringFailures(t, c, apps...)
}

func (b bed) commonJS(t *testing.T) {
	dir := b.nodeProject(t, "apps/node")
	run(t, dir, nil, filepath.Join(b.sources, "typescript", "node_modules", ".bin", "tsc"))
	run(t, dir, appEnv(b.plain), "node_modules/.bin/jest", "--rootDir", "out", "--no-cache", "--testTimeout", "300000")

	// With two copies of the package in one process, instanceof would miss the other copy's errors.
	const oneCopy = `import("tidaldb").then((esm) => assert.equal(esm.TidalError, require("tidaldb").TidalError))`
	run(t, dir, nil, "node", "--eval", oneCopy)
}

// nodeProject copies an application out of the checkout, and installs its dependencies and the client.
func (in installation) nodeProject(t *testing.T, source string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(source)))
	run(t, dir, nil, "npm", "install", "--prefer-offline", "--ignore-scripts", in.tarball)
	return dir
}

func freePort(t *testing.T) int {
	return int(netip.MustParseAddrPort(ports.Addr(t)).Port())
}
