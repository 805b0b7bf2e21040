//go:build soak

package deploy

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv/netns"
)

// user runs the programs of the image.
const user = 65532

// image is what the last stage of the Dockerfile says, with the programs that it builds.
type image struct {
	programs        string // directory
	env             []string
	entrypoint, cmd []string
	hasTmp          bool
}

// buildImage does what docker build would, without a container engine.
func buildImage(t *testing.T) image {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("another root directory and network namespaces need root")
	}
	for _, tool := range []string{"unshare", "ip", "bash"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("%s is not installed", tool)
		}
	}
	netns.Require(t, "")
	text := strings.ReplaceAll(read(t, files+"container/Dockerfile"), "\\\n", " ")
	build := regexp.MustCompile(`(?m)^RUN (.*go build .*)$`).FindStringSubmatch(text)
	if build == nil {
		t.Fatal("the Dockerfile builds nothing")
	}
	i := image{programs: t.TempDir()}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(build[1], "/out/", i.programs+"/"))
	cmd.Dir, cmd.Env = "../..", append(os.Environ(), "VERSION=1.2.3")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", build[1], err, out)
	}
	_, last, _ := strings.Cut(text, "FROM scratch")
	i.hasTmp = strings.Contains(text, "mkdir -m 1777 /skeleton/tmp") && strings.Contains(last, "COPY --from=build /skeleton/ /\n")
	for line := range strings.Lines(last) {
		instruction, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		var err error
		switch instruction {
		case "USER":
			if value != fmt.Sprintf("%d:%[1]d", user) {
				t.Errorf("the image runs as %s", value)
			}
		case "ENV":
			i.env = strings.Fields(value)
		case "ENTRYPOINT":
			err = json.Unmarshal([]byte(value), &i.entrypoint)
		case "CMD":
			err = json.Unmarshal([]byte(value), &i.cmd)
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	return i
}

// pod is a container that runs the image.
type pod struct {
	name  string
	names []string // of its address
	args  []string // nil: those of the image
	init  []string // the command of an init container, if any
	env   []string
	files map[string]string // by path in the container
	// ownVolume: the volume belongs to the user of the image, as Docker makes it; else only its group does, as with
	// fsGroup in Kubernetes.
	ownVolume bool
	// writableRoot gives the pod the /tmp of the image, and what a process needs to start others.
	writableRoot bool
}

// run starts pods and returns what script prints. The script ends them.
func (i image) run(t *testing.T, script string, pods ...pod) string {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	var hosts strings.Builder
	for n, p := range pods {
		fmt.Fprintf(&hosts, "10.99.0.%d %s\n", n+1, strings.Join(append(p.names, p.name), " "))
	}
	for n, p := range pods {
		home := filepath.Join(dir, p.name)
		root, data := filepath.Join(home, "root"), filepath.Join(home, "data")
		if p.args == nil {
			p.args = i.cmd
		}
		write(filepath.Join(home, "addr"), fmt.Sprintf("10.99.0.%d", n+1), 0o644)
		write(filepath.Join(home, "args"), strings.Join(append(i.entrypoint[:1:1], p.args...), "\n"), 0o644)
		if p.init != nil {
			write(filepath.Join(home, "init"), strings.Join(p.init, "\n"), 0o644)
		}
		write(filepath.Join(home, "env"), strings.Join(append(i.env[:len(i.env):len(i.env)], p.env...), "\n"), 0o644)
		write(filepath.Join(root, "etc/hosts"), "127.0.0.1 localhost\n"+hosts.String(), 0o644)
		for path, text := range p.files {
			write(filepath.Join(root, path), text, 0o440)
			if err := os.Chown(filepath.Join(root, path), 0, user); err != nil {
				t.Fatal(err)
			}
		}
		for _, d := range []string{filepath.Join(root, "usr/bin"), filepath.Join(root, "var/lib/tidal"), data, filepath.Join(data, "lost+found")} {
			if err := os.MkdirAll(d, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if p.writableRoot && i.hasTmp {
			for _, mount := range []string{"root/tmp", "tmp", "root/proc", "root/dev"} { // see in_pod
				write(filepath.Join(home, mount, ".keep"), "", 0o644)
			}
		}
		for _, program := range []string{"tidald", "tidalctl"} {
			if err := os.Link(filepath.Join(i.programs, program), filepath.Join(root, "usr/bin", program)); err != nil {
				t.Fatal(err)
			}
		}
		owner := 0
		if p.ownVolume {
			owner = user
		}
		if err := os.Chown(data, owner, user); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(data, 0o775|os.ModeSetgid); err != nil {
			t.Fatal(err)
		}
	}
	launcher, err := filepath.Abs("pods.sh")
	if err != nil {
		t.Fatal(err)
	}
	cmd := netns.Command(t.Context(), "bash", launcher, dir, script)
	cmd.WaitDelay = 10 * time.Second
	var log strings.Builder
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s\n%s", script, err, out, log.String())
	}
	return string(out)
}

// Members start from the files of deploy/ in the image: with its user, a root file system that cannot be written, an
// address of their own, and only the keys that the operator makes.
func TestSoak_MembersStart(t *testing.T) {
	i := buildImage(t)
	t.Run("the image alone", func(t *testing.T) {
		out := i.run(t, "in_pod one tidalctl wait --for=healthy --timeout 1m; in_pod one tidalctl version", pod{name: "one", ownVolume: true})
		if strings.Count(out, "1.2.3") != 2 {
			t.Errorf("tidalctl version prints\n%s\nwant version 1.2.3 of tidalctl and of the member", out)
		}
	})
	t.Run("docker run", func(t *testing.T) { i.dockerRun(t) })
	t.Run("commands in the image", i.commands)
	t.Run("kubernetes", func(t *testing.T) { i.kubernetes(t) })
	t.Run("compose", func(t *testing.T) { i.compose(t) })
	t.Run("systemd", func(t *testing.T) { i.systemd(t) })
}

// operatorKey is a key of the API.
const operatorKey = "0123456789abcdef0123456789abcdef"

// secret returns the files that docs/reference/chart.md has the operator make.
func secret(dir string) map[string]string {
	return map[string]string{dir + "/peer.key": strings.Repeat("k", 32), dir + "/operator.key": operatorKey, dir + "/api.keys": "operator read,write,operate " + operatorKey}
}

// kubernetes starts the pods of the StatefulSet, one more, as with a larger number of replicas, and a non-voter. Then it loses
// their data and restores a backup.
func (i image) kubernetes(t *testing.T) {
	set, nonVoters, config := plainManifests(t)
	template := set.Spec.Template
	tidald := template.Spec.Containers[0]
	pods := append(set.pods(set.Spec.Replicas+1, config), nonVoters.pods(1, config)...)
	port := func(name string) string {
		for _, p := range tidald.Ports {
			if p.Name == name {
				return p.Port
			}
		}
		t.Errorf("the container has no port %s", name)
		return "0"
	}
	script := "in_pod tidal-0 tidalctl wait --for=healthy --for=member=tidal-3:voter --timeout 2m; "
	script += "in_pod tidal-non-voter-0 tidalctl wait --for=member=tidal-non-voter-0:non-voter --for=member=tidal-non-voter-0:ready --timeout 2m; "
	for _, get := range []string{
		port(tidald.ReadinessProbe.HTTPGet.Port) + " " + tidald.ReadinessProbe.HTTPGet.Path,
		port(tidald.LivenessProbe.HTTPGet.Port) + " " + tidald.LivenessProbe.HTTPGet.Path,
		template.Metadata.Annotations["prometheus.io/port"] + " /metrics",
	} {
		script += "get tidal-1 " + get + "; "
	}
	store := filepath.Join(t.TempDir(), "store") // in the place of a bucket
	script += fmt.Sprintf("TIDALCTL_ENDPOINTS=http://tidal-0:9500 TIDALCTL_TOKEN_FILE=$PWD/tidal-0/root/run/tidal/keys/operator.key %s/tidalctl backup save %s", i.programs, store)
	out := i.run(t, script, pods...)
	if strings.Count(out, "200 OK") != 3 {
		t.Errorf("%s prints\n%s\nwant 200 from both probes and for the metrics", script, out)
	}
	i.restore(t, store, pods[:set.Spec.Replicas], pods[len(pods)-1])
}

// restore starts pods with new volumes and what restore.yaml adds, and a non-voter that joins them.
func (i image) restore(t *testing.T, store string, pods []pod, nonVoter pod) {
	var patch struct {
		Spec struct {
			Template struct {
				Spec struct {
					InitContainers []struct{ Command []string } `yaml:"initContainers"`
				}
			}
		}
	}
	decode(t, files+"kubernetes/restore.yaml", &patch)
	fetch := patch.Spec.Template.Spec.InitContainers[0].Command
	fetch[slices.IndexFunc(fetch, func(arg string) bool { return strings.HasPrefix(arg, "s3://") })] = "/store"

	// Only the first pod can read the store.
	pods[0].files = maps.Clone(pods[0].files)
	err := filepath.WalkDir(store, func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			pods[0].files["/store"+strings.TrimPrefix(name, store)] = read(t, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for n := range pods {
		pods[n].init = fetch
		pods[n].env = append(slices.Clone(pods[n].env), "POD_NAME="+pods[n].name)
	}

	out := i.run(t, "in_pod tidal-0 tidalctl wait --for=healthy --for=member=tidal-non-voter-0:ready --timeout 2m; in_pod tidal-0 tidalctl status -o json",
		append(slices.Clone(pods), nonVoter)...)
	if !regexp.MustCompile(`"applied_index": ?1000\d{6}\b`).MatchString(out) { // see docs/reference/restore-rules.md
		t.Errorf("the members did not begin with the backup:\n%s", out)
	}
}

// compose starts the members of compose.yaml, and runs a drill inside one of their containers.
func (i image) compose(t *testing.T) {
	i.run(t, "in_pod tidal-0 tidalctl wait --for=healthy --timeout 1m; in_pod tidal-0 tidalctl drill run leader-loss --yes", composed(t)...)
}

// A member loses its host while clients write: another host gets its address, and it returns with a new one, the second
// time without its disk. No acknowledged write is lost, and no other member restarts.
func TestSoak_AMemberMoves(t *testing.T) {
	i := buildImage(t)
	move, err := filepath.Abs(files + "container/move.sh")
	if err != nil {
		t.Fatal(err)
	}
	pods, err := filepath.Abs("pods.sh")
	if err != nil {
		t.Fatal(err)
	}
	const processes = "for pod in tidal-0 tidal-1; do ip netns pids $pod; done"
	out := i.run(t, fmt.Sprintf(`
		export PATH=%s:$PATH MOVE_HOSTS=%s TIDALCTL_ENDPOINTS=http://tidal-0:9500 TIDALCTL_TOKEN_FILE=$PWD/tidal-0/root/run/tidal/keys/operator.key
		tidalctl wait --for=healthy --timeout 1m
		before=$(%s)
		tidalctl drill run --yes -- bash %s tidal-2 2>&1 || { echo "exit $?"; exit 1; }
		[ "$before" = "$(%[3]s)" ] || { echo "another member restarted"; exit 1; }`, i.programs, pods, processes, move), composed(t)...)
	t.Log(out)
}

// composed returns the members of compose.yaml, with the keys that its first service makes.
func composed(t *testing.T) []pod {
	services := composeServices(t, "compose.yaml")
	made := t.TempDir()
	makeKeys := slices.Clone(services["keys"].Command)
	makeKeys[2] = strings.ReplaceAll(makeKeys[2], "/keys", made)
	if out, err := exec.CommandContext(t.Context(), makeKeys[0], makeKeys[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", makeKeys, err, out)
	}
	var pods []pod
	for _, name := range slices.Sorted(maps.Keys(services)) {
		s := services[name]
		if !s.isMember() {
			continue
		}
		p := pod{name: name, args: s.Command, files: map[string]string{}, ownVolume: true}
		for k, v := range s.Environment {
			p.env = append(p.env, k+"="+v)
		}
		for _, v := range s.Volumes {
			from, to, _ := strings.Cut(strings.TrimSuffix(v, ":ro"), ":")
			if from == "keys" {
				for _, key := range []string{"peer.key", "operator.key"} {
					p.files[to+"/"+key] = read(t, filepath.Join(made, key))
				}
			} else if strings.HasPrefix(from, "./") {
				p.files[to] = read(t, files+"container/"+from)
			}
		}
		pods = append(pods, p)
	}
	return pods
}

// systemd starts what the unit does, on three hosts with the example configuration of the packages.
func (i image) systemd(t *testing.T) {
	setting := func(name string) []string {
		t.Helper()
		found := regexp.MustCompile(`(?m)^` + name + `=(.*)$`).FindStringSubmatch(read(t, files+"systemd/tidald.service"))
		if found == nil {
			t.Fatalf("the unit has no %s", name)
		}
		return strings.Fields(found[1])
	}
	var pods []pod
	for _, host := range []string{"db1", "db2", "db3"} {
		p := pod{name: host, names: []string{host + ".example"}, args: setting("ExecStart")[1:], files: secret("/etc/tidal"), ownVolume: true}
		p.files["/etc/tidal/tidal.yaml"] = read(t, files+"systemd/tidal.yaml")
		for _, variable := range setting("Environment") {
			p.env = append(p.env, strings.ReplaceAll(variable, "%H", host))
		}
		p.env = append(p.env, "TIDALCTL_ENDPOINTS=http://127.0.0.1:9500", "TIDALCTL_TOKEN_FILE=/etc/tidal/operator.key")
		pods = append(pods, p)
	}
	i.run(t, "in_pod db1 tidalctl wait --for=healthy --timeout 1m", pods...)
}
