//go:build soak && linux

package clients

import (
	"bytes"
	"fmt"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv/cluster"
)

const (
	nextProgram  = "node_modules/next/dist/bin/next"
	titleAtBuild = "White-mug"
)

// nextApp is the application in apps/next. Its routes show the title of the item "mug", or delete the item "cup".
type nextApp struct {
	cluster *cluster.Cluster
	dir     string
	url     string
}

func (b bed) nextJS(t *testing.T) {
	app := nextApp{dir: b.nodeProject(t, "apps/next"), cluster: cluster.Start(t, b.tidald, cluster.Options{})}
	app.put(t, "mug", titleAtBuild)
	t.Run("Export", app.export)

	run(t, app.dir, appEnv(siteOf(app.cluster)), "node", nextProgram, "build")
	port := freePort(t)
	app.url = startApp(t, app.cluster, app.dir, port, "node", nextProgram, "start", "--hostname", "127.0.0.1", "--port", fmt.Sprint(port))

	// In the second round, the routes repeat requests that Next.js could have cached.
	for _, title := range []string{"Blue-mug", "Red-mug"} {
		app.put(t, "mug", title)
		app.checkReads(t, title)
		app.checkWrites(t, title)
	}
	visitDuringFailures(t, app.cluster, app.url)
}

// export builds the static routes as a project of their own, in a subdirectory that shares node_modules.
func (a nextApp) export(t *testing.T) {
	dir := filepath.Join(a.dir, ".export")
	must(t, os.CopyFS(dir, os.DirFS("apps/next")))
	must(t, os.RemoveAll(filepath.Join(dir, "app", "dynamic")))
	must(t, os.RemoveAll(filepath.Join(dir, "app", "visit")))
	write(t, filepath.Join(dir, "next.config.js"), `module.exports = { output: "export" };`)
	run(t, dir, appEnv(siteOf(a.cluster)), "node", filepath.Join(a.dir, nextProgram), "build")

	for _, name := range []string{"plain.html", "error.html", "only-cache.html", "isr.html", "auto.html", "items/mug.html", "handler"} {
		page, err := os.ReadFile(filepath.Join(dir, "out", "static", name))
		if err != nil || !strings.Contains(string(page), titleAtBuild) {
			t.Errorf("the exported %s does not show %q: %v", name, titleAtBuild, err)
		}
	}
}

func (a nextApp) checkReads(t *testing.T, title string) {
	for _, route := range []struct{ path, want string }{
		{"/static/plain", titleAtBuild},
		{"/static/error", titleAtBuild},
		{"/static/only-cache", titleAtBuild},
		{"/static/items/mug", titleAtBuild},
		{"/dynamic/headers", title},
		{"/dynamic/edge", title},
		{"/dynamic/items/mug", title},
		{"/dynamic/handler/mug", title},
		{"/dynamic/auto/mug", title},

		// These share a cache entry with the regenerated routes, so any title will do.
		{"/static/items/on-demand", "-mug"},
		{"/dynamic/only-cache/mug", "-mug"},
	} {
		if err := a.shows(t, route.path, route.want); err != nil {
			t.Error(err)
		}
	}

	// A route that had turned dynamic would also show the new title, but would not be in the manifest.
	prerendered, err := os.ReadFile(filepath.Join(a.dir, ".next", "prerender-manifest.json"))
	must(t, err)
	for _, path := range []string{"/static/isr", "/static/auto", "/static/handler"} {
		if !strings.Contains(string(prerendered), path) {
			t.Errorf("%s was not prerendered", path)
		}
		a.cluster.Until("the regeneration of "+path, func() error { return a.shows(t, path, title) })
	}
}

func (a nextApp) checkWrites(t *testing.T, title string) {
	for _, path := range []string{"/dynamic/delete/cup", "/dynamic/force-cache/cup"} {
		a.put(t, "cup", "Cup")
		_, err := fetch(t.Context(), a.url+path)
		must(t, err)
		a.wantNoCup(t, path)
	}

	a.put(t, "cup", "Cup")
	if cookie := a.submit(t, "/dynamic/action"); !strings.Contains(cookie, title) {
		t.Errorf("the server action set the cookie %q, want the title %q", cookie, title)
	}
	a.wantNoCup(t, "the server action")
}

func (a nextApp) put(t *testing.T, id, title string) {
	t.Helper()
	shop := siteOf(a.cluster).collection(t, "default")
	_, err := shop.PutItems(patient(t), []client.Item[map[string]any]{{ID: id, Attrs: map[string]any{"title": title}}})
	must(t, err)
}

func (a nextApp) shows(t *testing.T, path, title string) error {
	page, err := fetch(t.Context(), a.url+path)
	if err != nil {
		return err
	}
	if !strings.Contains(string(page), title) {
		return fmt.Errorf("%s does not show %q", path, title)
	}
	return nil
}

func (a nextApp) wantNoCup(t *testing.T, route string) {
	t.Helper()
	items, err := fetch(t.Context(), siteOf(a.cluster).endpoints[0]+"/items?consistency=linearizable")
	must(t, err)
	if strings.Contains(string(items), `"cup"`) {
		t.Errorf("%s did not delete the cup", route)
	}
}

// submit runs the server action of the page at path, as a browser without JavaScript would, and returns the cookie that it sets.
func (a nextApp) submit(t *testing.T, path string) string {
	t.Helper()
	page, err := fetch(t.Context(), a.url+path)
	must(t, err)
	action := regexp.MustCompile(`\$ACTION_ID_\w+`).Find(page)

	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	must(t, form.WriteField(string(action), ""))
	must(t, form.Close())

	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, a.url+path, &body)
	must(t, err)
	request.Header.Set("Content-Type", form.FormDataContentType())
	request.Header.Set("Origin", a.url)
	request.Close = true

	response, err := http.DefaultClient.Do(request)
	must(t, err)
	must(t, response.Body.Close())
	return response.Header.Get("Set-Cookie")
}
