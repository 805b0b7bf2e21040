package ssh

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// sharedIdle is how long a shared connection outlives a tidalctl that was killed.
	sharedIdle = "60s"
	// localSSHTimeout limits an ssh invocation that makes no connection.
	localSSHTimeout = 5 * time.Second
	// maxSocketDirBytes leaves room for a socket's name and ssh's temporary suffix within macOS's limit of 104.
	maxSocketDirBytes = 80
)

// Connections multiplexes all commands for a host over one SSH connection, using OpenSSH's ControlMaster. A
// firewall may allow only a few logins a minute, and each one may need a password or a touch of a security key.
//
// The zero value is ready to use, and safe for concurrent use. A nil *Connections shares nothing.
type Connections struct {
	mu  sync.Mutex
	dir string // holds the control sockets; empty until the first one is needed
	// logins holds the ssh options for each login, keyed by its quoted words. They are empty if it is not shared.
	logins map[string]sharedLogin
}

type sharedLogin struct {
	words   []string // ssh, its options and the destination
	options []string
}

// share adds the options for a shared connection to the ssh command prefix in via. It returns via unchanged for
// other programs, and if the operator has their own settings for sharing.
func (c *Connections) share(ctx context.Context, via []string) []string {
	if c == nil || !is(via[0], "ssh") || runtime.GOOS == "windows" {
		return via
	}
	words := via[:remoteCommandAt(via)]
	key := strconv.Quote(strings.Join(words, "\x00"))

	c.mu.Lock()
	defer c.mu.Unlock()
	login, known := c.logins[key]
	if !known {
		login.words = words
		if !hasOwnSharing(ctx, words) {
			login.options = c.newOptions()
		}
		if c.logins == nil {
			c.logins = map[string]sharedLogin{}
		}
		c.logins[key] = login
	}
	return slices.Concat(via[:1], login.options, via[1:])
}

// hasOwnSharing reports whether the command line or ssh's configuration says anything about sharing, or whether that
// cannot be ruled out.
func hasOwnSharing(ctx context.Context, words []string) bool {
	given := strings.ToLower(strings.Join(words, " "))
	if containsAny(given, "controlmaster", "controlpath") || slices.Contains(words, "-S") {
		return true
	}

	// ssh -G prints the effective configuration. It omits controlpath unless that is set.
	ctx, cancel := context.WithTimeout(ctx, localSSHTimeout)
	defer cancel()
	e, err := execute(ctx, slices.Concat(words[:1], []string{"-G"}, words[1:]), nil, nil)
	settings := "\n" + string(e.Stdout)
	return err != nil || !strings.Contains(settings, "\ncontrolmaster false") || strings.Contains(settings, "\ncontrolpath ")
}

// newOptions returns the ssh options for another control socket, or nil if there is no place for one.
// REQUIRES: c.mu held.
func (c *Connections) newOptions() []string {
	if c.dir == "" {
		c.dir, _ = os.MkdirTemp(socketParent(), "tidalctl-ssh-") // Only the operator can enter it.
	}
	if c.dir == "" {
		return nil
	}

	socket := filepath.Join(c.dir, strconv.Itoa(len(c.logins)))
	return []string{"-o", "ControlMaster=auto", "-o", "ControlPath=" + socket, "-o", "ControlPersist=" + sharedIdle}
}

// socketParent returns a temporary directory whose path ssh accepts for a socket.
func socketParent() string {
	const nameBytes = len("/tidalctl-ssh-4294967295")
	if dir := os.TempDir(); plainPath.MatchString(dir) && len(dir)+nameBytes <= maxSocketDirBytes {
		return dir
	}
	return "/tmp"
}

// Close ends the shared connections. Any that it fails to end expire by themselves.
func (c *Connections) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dir == "" {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), localSSHTimeout)
	defer cancel()
	var closing sync.WaitGroup
	for _, login := range c.logins {
		if login.options != nil {
			stop := slices.Concat(login.words[:1], login.options, []string{"-O", "exit"}, login.words[1:])
			closing.Go(func() { _, _ = execute(ctx, stop, nil, nil) })
		}
	}
	closing.Wait()

	_ = os.RemoveAll(c.dir)
	c.dir = ""
	c.logins = nil
}
