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

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// commandGrace is how long a program has to exit after SIGTERM before it is killed.
	commandGrace = 2 * time.Second
	// maxOutputLine is the length in bytes at which a line of a program's output is broken.
	maxOutputLine = 64 << 10
)

// CommandOptions configures a target that pipes changes to a program.
type CommandOptions struct {
	// Timeout is how long the program may take for one batch. Zero means DefaultRequestTimeout.
	Timeout time.Duration
	// BatchSize is the maximum number of changes per batch, up to MaxBatchSize. Zero means DefaultBatchSize.
	BatchSize int
	// BatchBytes is the maximum size of a batch, up to MaxBatchBytes. Zero means DefaultBatchBytes. A larger
	// change is sent on its own.
	BatchBytes int
	// Output receives the program's standard output and standard error, with control characters escaped. If
	// it is nil, they are discarded.
	Output io.Writer
}

// Command returns a target that runs the program argv for each batch, without a shell, and writes the changes
// to its standard input as NDJSON. A batch counts as delivered if the program reads all of it and exits with
// 0, and the rest of its process group also exits within the timeout.
//
// Command fails if the program does not exist or an option is out of range.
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

// command pipes changes to a program. Its errors are stored in the cluster, so they omit the program's
// arguments and output, which may contain secrets.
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
	timeout := fmt.Errorf("it did not finish within %s (--request-timeout)", c.timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout, timeout)
	defer cancel()

	// A small batch fits in the pipe buffer, so the write succeeds even if the program reads nothing. To
	// detect that, we keep the read end open and count the bytes left in it.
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

	if runErr != nil {
		// A program can have a time limit of its own, and no exit status identifies that.
		return &overrunError{error: fmt.Errorf("%s: %w", name, runErr), changes: len(changes), timedOut: errors.Is(runErr, timeout)}
	}
	if err := cmp.Or(writeErr, readErr); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if unread > 0 {
		return fmt.Errorf("%s: it exited with 0, but did not read %d of the %d bytes of its input", name, unread, len(input))
	}
	return nil
}

// run runs the program once. It also waits for the program's children, which may still be storing the batch.
// If ctx is done or the program fails, it terminates all of them.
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

	runtime.LockOSThread() // Linux kills the program when the thread that started it exits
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

// openOutput returns the pipe for a program's output. If package exec created the pipe, it would close it
// soon after the program exits, and a child's next write would kill that child. done drains the remaining
// output, but for no longer than commandGrace, because a process that has left the group may keep the pipe
// open forever.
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

// cleanLines copies a program's output line by line. It escapes control characters, because programs echo
// user data in their errors.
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
		// Failing to print the output is no reason to resend the batch.
		_, _ = fmt.Fprintln(c.to, words.Clean(string(bytes.TrimRight(c.line, "\r\n")), false))
		c.line = c.line[:0]
	}
}
