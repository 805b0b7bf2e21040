package release

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

const version = "1.2.3-test.1"

// onThisMachine runs a script in a copy of this machine that is gone afterwards: what it installs is not installed here.
const onThisMachine = `
mount -t tmpfs none "$WORK"
mkdir "$WORK/new" "$WORK/work" "$WORK/root"
mount -t overlay none -o "lowerdir=/,upperdir=$WORK/new,workdir=$WORK/work" "$WORK/root"
mount --rbind /dev "$WORK/root/dev"
mount -t proc none "$WORK/root/proc"
mount -t tmpfs none "$WORK/root/tmp"
cp "$RELEASE"/* "$WORK/root/tmp/"
ip link set lo up
exec chroot "$WORK/root" env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin VERSION="$VERSION" sh -exc "cd /tmp; $SCRIPT"
`

// installed tries a package that was installed: its service starts as its unit says, and answers.
const installed = `
unit=/usr/lib/systemd/system/tidald.service
test -f /usr/lib/systemd/system/tidal-backup.service
tidald --version | grep -F "$VERSION"
tidalctl --version | grep -F "$VERSION"
tidalctl version | grep -F "$VERSION"
MANPAGER=cat man tidald-serve | grep -F -- --data-dir
MANPAGER=cat man tidalctl-backup | grep -F "tidalctl backup save"
grep -q tidalctl /usr/share/bash-completion/completions/tidalctl
cp /usr/share/tidal/tidal.yaml /etc/tidal/
(umask 077; head -c 32 /dev/urandom > /etc/tidal/peer.key; echo "operator read,write,operate 0123456789abcdef" > /etc/tidal/api.keys)
tidald config check /etc/tidal/tidal.yaml --name db1 --data-dir /var/lib/tidal
echo "members: [{name: $(hostname), grpc_addr: 127.0.0.1:9600, http_addr: 127.0.0.1:9500}]" > /etc/tidal/tidal.yaml
install -d -o tidal -g tidal -m 700 /var/lib/tidal
env $(sed -n "s/^Environment=//p" $unit | sed "s/%H/$(hostname)/") setpriv --reuid tidal --regid tidal --clear-groups $(sed -n "s/^ExecStart=//p" $unit) &
export TIDALCTL_ENDPOINTS=http://127.0.0.1:9500
tidalctl wait --for=healthy --timeout 1m
tidalctl status
kill $!
wait $! || true
`

// notRestarted reads the configuration of needrestart as that does: it is not to restart the service.
const notRestarted = `
perl -e 'do "/etc/needrestart/conf.d/tidald.conf"; exit !grep { "tidald.service" =~ /$_/ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}}'
`

// A release of this commit can be installed and runs.
func TestRelease(t *testing.T) {
	dir := build(t)
	for _, c := range []struct{ name, needs, script string }{
		{"checksums", "sha256sum", "sha256sum --check --strict checksums.txt; test $(ls | wc -l) = $(($(wc -l < checksums.txt) + 1))"},
		{"clients", "tar", `ls tidaldb-1.2.3.dev0-py3-none-any.whl; tar tf "tidaldb-$VERSION.tgz" package/dist/index.js package/dist/page.d.ts`},
		{"modules", "grep", `grep -F '"pkg:golang/go.etcd.io/raft/v3@' *_tidald.cdx.json`},
		{"archive", "tar", "tar xf *.tar.gz; cd */; ./tidald --version | grep -F $VERSION; ./tidalctl drill run leader-loss --local; ls README.md LICENSE tidal.yaml man/tidald.1 man/tidalctl.1 completions/tidalctl.bash"},
		{"installed archive", "tar", "tar xf *.tar.gz; tidal_*/install.sh" + installed},
		{"deb", "dpkg", "dpkg -i *.deb" + notRestarted + installed + "dpkg -r tidal; ls /var/lib/tidal; test ! -e /usr/bin/tidald"},
		{"rpm", "rpm", "rpm -i --nodeps *.rpm" + installed + "rpm -e tidal; ls /var/lib/tidal; test ! -e /usr/bin/tidald"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := exec.LookPath(c.needs); err != nil || os.Getuid() != 0 {
				t.Skipf("this needs root and %s", c.needs)
			}
			cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", onThisMachine)
			cmd.Env = append(os.Environ(), "WORK="+t.TempDir(), "RELEASE="+dir, "VERSION="+version, "SCRIPT="+c.script)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			t.Log(strings.TrimSpace(string(out)))
		})
	}
}
