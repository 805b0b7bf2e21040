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
