package forward

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

const (
	// commandGrace is how long a program has to end after it was asked to.
	commandGrace = 2 * time.Second
	// maxOutputLine is the length in bytes at which a line of a program's output is broken.
	maxOutputLine = 64 << 10
)

// CommandOptions are the settings of a target that is a program.
type CommandOptions struct {
	// Timeout is how long the program may take for one batch; 0: DefaultRequestTimeout.
	Timeout time.Duration
	// BatchSize bounds the changes of a batch, up to MaxBatchSize; 0: DefaultBatchSize.
	BatchSize int
	// BatchBytes bounds the bytes of a batch, up to MaxBatchBytes; 0: DefaultBatchBytes. A change that is larger is sent alone.
	BatchBytes int
	// Output receives the program's standard output and standard error, with control characters escaped; nil: they are dropped.
	Output io.Writer
}

// Command returns a target that runs a program for each batch, without a shell, and writes the changes to its standard input, one
// JSON object a line. The program has the batch if it reads all of it and exits with 0, and if the children in its process group
// end within the timeout too. argv is its name and its arguments.
// Command fails if there is no such program, or if an option is out of range.
func Command(feed string, argv []string, o CommandOptions) (Target, error) {
	if len(argv) == 0 {
		return nil, errors.New("a command must follow --")
	}
	limits, err := makeLimits(o.Timeout, o.BatchSize, o.BatchBytes)
	if err != nil {
		return nil, err
	}
	if _, err := exec.LookPath(argv[0]); err != nil {
		return nil, fmt.Errorf("the command cannot be run: %w", err)
	}
	return &command{feed: feed, argv: argv, output: cmp.Or(o.Output, io.Discard), limits: limits}, nil
}

// command gives changes to a program. Its errors are stored in the cluster, so they contain neither the program's arguments nor its
// output: both may contain secrets.
type command struct {
	feed   string
	argv   []string
	output io.Writer
	limits
}

func (c *command) take(changes []api.Change) int {
	changes = changes[:min(len(changes), c.batchSize)]
	size := 0
	for i := range changes {
		line, _ := encodeLines(changes[i : i+1]) // send reports the error
		size += len(line)
		if size > c.batchBytes {
			return max(i, 1)
		}
	}
	return len(changes)
}

func (c *command) send(ctx context.Context, changes []api.Change) error {
	input, err := encodeLines(changes)
	if err != nil {
		return err
	}
	name := filepath.Base(c.argv[0])
	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout, fmt.Errorf("it did not finish within %s (--request-timeout)", c.timeout))
	defer cancel()

	// A small batch fits into the pipe, so a write succeeds even if nobody reads. We keep the reading end, and count what is left.
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	var writer sync.WaitGroup
	var writeErr error
	writer.Go(func() {
		_, err := w.Write(input)
		writeErr = errors.Join(err, w.Close())
	})
	runErr := c.run(ctx, r)
	unread, readErr := io.Copy(io.Discard, r)
	_ = r.Close()
	writer.Wait()

	if err := cmp.Or(runErr, writeErr, readErr); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if unread > 0 {
		return fmt.Errorf("%s: it exited with 0, but did not read %d of the %d bytes of its input", name, unread, len(input))
	}
	return nil
}

// run runs the program once, and waits for its children too: they may still be storing the batch. It ends all of them when ctx ends
// or the program fails.
func (c *command) run(ctx context.Context, stdin *os.File) error {
	output, closeOutput, err := c.openOutput()
	if err != nil {
		return err
	}
	defer closeOutput()
	cmd := exec.CommandContext(ctx, c.argv[0], c.argv[1:]...)
	cmd.Env = append(os.Environ(), "TIDAL_FEED="+c.feed)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdin, output, output, commandGrace
	ownGroup(cmd)

	runtime.LockOSThread() // Linux kills the program when the thread that started it ends
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	err = cmd.Wait()
	switch {
	case err != nil:
		err = cmp.Or(context.Cause(ctx), err)
	case awaitGroup(ctx, cmd):
		return nil
	default:
		err = fmt.Errorf("it exited with 0, but a child process was still running and was killed: %w", context.Cause(ctx))
	}
	endGroup(cmd)
	return err
}

// openOutput returns the pipe for a program's output. Package exec would close a pipe of its own soon after the program has exited,
// and the next write would kill a child. done waits for the rest of the output, but only for commandGrace: a process that has left
// the group may keep the pipe open forever.
func (c *command) openOutput() (pipe *os.File, done func(), err error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	var reader sync.WaitGroup
	reader.Go(func() {
		lines := &cleanLines{to: c.output}
		_, _ = io.Copy(lines, r) // it fails only if r is closed
		lines.flush()
	})
	return w, func() {
		_ = w.Close()
		late := time.AfterFunc(commandGrace, func() { _ = r.Close() })
		reader.Wait()
		late.Stop()
		_ = r.Close()
	}, nil
}

// cleanLines passes on a program's output line by line, with control characters escaped: programs repeat users' text in their errors.
type cleanLines struct {
	to   io.Writer
	line []byte
}

func (c *cleanLines) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		c.line = append(c.line, part...)
		if part[len(part)-1] == '\n' || len(c.line) >= maxOutputLine {
			c.flush()
		}
	}
	return len(p), nil
}

func (c *cleanLines) flush() {
	if len(c.line) > 0 {
		// Output that cannot be shown is no reason to send the batch again.
		_, _ = fmt.Fprintln(c.to, words.Clean(string(bytes.TrimRight(c.line, "\r\n")), false))
		c.line = c.line[:0]
	}
}
