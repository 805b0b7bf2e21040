//go:build soak

package deploy

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// dockerRun starts the image as the first docker run of the manual does, and sends it the request that follows there.
// Docker forwards a published port to the address of the container, so the request comes from outside the pod.
func (i image) dockerRun(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	page := strings.ReplaceAll(read(t, "../../docs/operate/containers.md"), "\\\n", " ")
	found := regexp.MustCompile(`(?m)^docker run .*-p 127\.0\.0\.1:(\d+):(\d+) -e (\w+) .* tidal:dev\n(curl .*)$`).FindStringSubmatch(page)
	if found == nil {
		t.Fatal("docs/operate/containers.md has no docker run with a port and a variable that is followed by curl")
	}
	published, inside, variable := "localhost:"+found[1], "one:"+found[2], found[3]
	curl := strings.ReplaceAll(found[4], published, inside) + ` --noproxy '*' --silent --write-out 'status %{http_code}\n'`
	out := i.run(t, fmt.Sprintf("%s=%s; %s; %[1]s=not-the-key-of-the-member; %[3]s", variable, operatorKey, curl),
		pod{name: "one", env: []string{variable + "=" + operatorKey}, ownVolume: true})
	if !regexp.MustCompile(`(?s)status 201.*status 401`).MatchString(out) {
		t.Errorf("%s prints\n%s\nwant status 201 with the key, and 401 with another one", curl, out)
	}
}

// commands runs what the manual shows, in a container with nothing but the key of the first docker run.
func (i image) commands(t *testing.T) {
	one := pod{name: "one", env: []string{"TIDAL_API_KEY=" + operatorKey}, ownVolume: true, writableRoot: true}
	one.files = map[string]string{"/events.csv": "user,item,time\nann,a,2026-07-01 12:00:00\n"}
	out := i.run(t, `
		ctl() { in_pod one tidalctl "$@" 2>&1; }
		ctl wait healthy --timeout 1m
		ctl status
		ctl import signals /events.csv --time-zone Europe/Berlin --dry-run
		ctl drill run leader-loss --local --yes
		ctl drill run restore-a-collection --local --yes

		mkdir one/data/bound
		in_pod one tidald serve --data-dir /var/lib/tidal/bound --http 127.0.0.1:9701 --grpc 127.0.0.1:9702 2>&1 || true
		ctl backup save /var/lib/tidal/bound || true`, one)

	for _, want := range []string{"1 of 1 voter", `"ts":1782900000000`, "chown -R 65532:65532", "tidalctl runs as user 65532"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}
