package ssh

import (
	"context"
	"net"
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
	// sharedIdle is how long a master waits after its last client has gone, and so how long a shared connection
	// outlives a tidalctl that was killed.
	sharedIdle = "60s"
	// localSSHTimeout limits an ssh invocation that makes no connection.
	localSSHTimeout = 5 * time.Second
	// maxSocketDirBytes leaves room for a socket's name and ssh's temporary suffix within macOS's limit of 104.
	maxSocketDirBytes = 80
)

// Connections multiplexes all commands for a host over one SSH connection, using OpenSSH's ControlMaster. A
// firewall may allow only a few logins a minute, and each one may need a password or a touch of a security key.
// A connection stays open until Close is called, however long it is idle.
//
// The zero value is ready to use, and safe for concurrent use. A nil *Connections shares nothing.
type Connections struct {
	mu  sync.Mutex
	dir string // holds the control sockets; empty until the first one is needed
	// logins holds the state of each login, keyed by its quoted words. It is nil for one that is not shared.
	logins map[string]*sharedLogin
}

// sharedLogin is one SSH connection, which an ssh master process in the background owns.
type sharedLogin struct {
	words  []string // ssh, its options and the destination
	socket string   // the path of the master's control socket
	// idleClient, if not nil, is the connection to socket that keeps the master running.
	idleClient net.Conn
}

// options returns the ssh options that use l's master, and start it if necessary.
func (l *sharedLogin) options() []string {
	return []string{"-o", "ControlMaster=auto", "-o", "ControlPath=" + l.socket, "-o", "ControlPersist=" + sharedIdle}
}

// release lets l's master expire.
func (l *sharedLogin) release() {
	if l.idleClient != nil {
		_ = l.idleClient.Close()
		l.idleClient = nil
	}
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
		if !hasOwnSharing(ctx, words) {
			login = c.newLogin(words)
		}
		if c.logins == nil {
			c.logins = map[string]*sharedLogin{}
		}
		c.logins[key] = login
	}
	if login == nil {
		return via
	}
	return slices.Concat(via[:1], login.options(), via[1:])
}

// keepAlive keeps the shared connection that via uses, if any, from expiring. via is a result of share. Call it
// after each ssh invocation, because any of them may have started a new master.
//
// ControlPersist only counts the time in which the control socket has no client, so keepAlive connects as a client
// that sends nothing. Unlike an idle session, this runs nothing on the host and does not count towards sshd's
// MaxSessions. Unlike a timer, it also works while tidalctl is suspended. If tidalctl is killed, the kernel closes
// the client's socket.
func (c *Connections) keepAlive(via []string) {
	if c == nil {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, login := range c.logins {
		if login == nil || !slices.Contains(via, "ControlPath="+login.socket) {
			continue
		}

		// This fails if the login failed or the connection broke. The next command then logs in again.
		client, err := net.DialTimeout("unix", login.socket, localSSHTimeout)
		if err == nil {
			login.release()
			login.idleClient = client
		}
	}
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

// newLogin returns a login for words with its own control socket, or nil if there is no place for one.
// REQUIRES: c.mu held.
func (c *Connections) newLogin(words []string) *sharedLogin {
	if c.dir == "" {
		c.dir, _ = os.MkdirTemp(socketParent(), "tidalctl-ssh-") // Only the operator can enter it.
	}
	if c.dir == "" {
		return nil
	}

	return &sharedLogin{words: words, socket: filepath.Join(c.dir, strconv.Itoa(len(c.logins)))}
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
		if login != nil {
			login.release()
			stop := slices.Concat(login.words[:1], login.options(), []string{"-O", "exit"}, login.words[1:])
			closing.Go(func() { _, _ = execute(ctx, stop, nil, nil) })
		}
	}
	closing.Wait()

	_ = os.RemoveAll(c.dir)
	c.dir = ""
	c.logins = nil
}
