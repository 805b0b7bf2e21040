package ssh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

func member(t *testing.T, host string) bundle.Member {
	t.Helper()
	m, err := bundle.ParseMember(host)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestWay_MakesTheCommandOfAMember(t *testing.T) {
	const timeouts = "-o|ConnectTimeout=10|-o|ServerAliveInterval=10|-o|RequestTTY=no|-o|BatchMode=yes"
	for via, want := range map[string]string{
		DefaultVia:                               "ssh|" + timeouts + "|a.example|sudo|-n",
		"ssh -J bastion  root@{name}.mgmt":       "ssh|" + timeouts + "|-J|bastion|root@db1.mgmt",
		`ssh -i "my key" -oconnecttimeout=60 db`: "ssh|-o|ServerAliveInterval=10|-o|RequestTTY=no|-o|BatchMode=yes|-i|my key|-oconnecttimeout=60|db",
		"sudo -A":                                "sudo|-A",
		"sudo -u tidal":                          "sudo|-n|-u|tidal",
		"docker exec -i 'tidal-{name}'":          "docker|exec|-i|tidal-db1",
	} {
		words, err := Way{Via: via}.Words(member(t, "db1=a.example"))
		if got := strings.Join(withSSHOptions(withSudoOptions(words, false), false), "|"); err != nil || got != want {
			t.Errorf("%s makes %s, want %s: %v", via, got, want, err)
		}
	}
}

func TestWay_RefusesWhatAShellWouldInterpret(t *testing.T) {
	for way, want := range map[Way]string{
		{Via: "ssh {host} sudo tidalctl bundle install - < {bundle}"}: "not run by a shell",
		{Via: "ssh $USER@{host}"}:                                     "not run by a shell",
		{Via: "ssh {hots} sudo"}:                                      "expected only {host} and {name}",
		{Via: "ssh '{host}"}:                                          "an unterminated quote",
		{Via: " "}:                                                    "does not specify a program",
		{Dir: "/etc/my tidal"}:                                        "expected an absolute path",
		{Dir: "~/tidal"}:                                              "expected an absolute path",
	} {
		if err := way.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", way, err, want)
		}
	}

	for _, m := range []bundle.Member{
		{Name: "a", HTTPAddr: "-oProxyCommand=x:1", GRPCAddr: "-oProxyCommand=x:2"},
		{Name: "a;b", HTTPAddr: "a:1", GRPCAddr: "a:2"},
	} {
		if words, err := (Way{Via: "ssh {host} {name}"}).Words(m); err == nil {
			t.Errorf("%+v makes %q", m, words)
		}
	}
}

func FuzzSplit(f *testing.F) {
	for _, seed := range []string{DefaultVia, `a "b c" 'd"e' ''`, "a'", "a|b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, command string) {
		words, err := split(command)
		if err != nil {
			return
		}

		var quoted []string
		for _, word := range words {
			quoted = append(quoted, "'"+strings.ReplaceAll(word, "'", `'"'"'`)+"'")
		}
		if again, err := split(strings.Join(quoted, " ")); err != nil || !slices.Equal(again, words) {
			t.Errorf("%q has the words %q, and quoted %q: %v", command, words, again, err)
		}
	})
}

func TestRunner_SaysWhyAHostWasNotReached(t *testing.T) {
	withPassword := newFakeHosts(t).Ways
	for via, want := range map[string]string{
		withPassword.Via: "ein Passwort ist notwendig; if sudo needs a password, run the command on a terminal",
		"sh -c 'echo No route >&2; exit 255' {name}": "No route",
		"no-such-program-{name}":                     "no-such-program-a",
	} {
		r := &Runner{Ways: Ways{Way: Way{Via: via}}, Timeout: time.Minute}
		if _, err := r.Run(t.Context(), member(t, "a"), nil, "true"); !IsUnreached(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", via, err, want)
		}
	}

	hanging := &Runner{Ways: Ways{Way: Way{Via: "sleep"}}, Timeout: time.Millisecond}
	if _, err := hanging.Run(t.Context(), member(t, "a"), nil, "600"); !IsUnreached(err) || !strings.Contains(err.Error(), "did not finish") {
		t.Errorf("a command that hangs: %v", err)
	}
}
