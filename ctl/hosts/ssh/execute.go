package ssh

import (
	"bytes"
	"context"
	"os/exec"
	"syscall"
	"time"
)

// maxOutputBytes limits how much of a command's stdout or stderr is kept.
const maxOutputBytes = 80 << 20

// execution is the result of one connection to a host.
type execution struct {
	Result
	// loggedIn is set if the login shell printed the marker.
	loggedIn bool
}

// execute runs a program locally. If onLogin is not nil, the program is expected to print the marker: execute
// then drops the output up to that point, and calls onLogin for each stream. It returns an error only if
// the program could not be started.
func execute(ctx context.Context, words []string, stdin []byte, onLogin func()) (execution, error) {
	stdout := stream{onMarker: onLogin}
	stderr := stream{onMarker: onLogin}
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdin = bytes.NewReader(stdin)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr

	// SIGTERM lets ssh restore the terminal if it is at a prompt. If that fails, it is killed after WaitDelay.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }

	// An ssh ControlMaster process stays in the background, and may keep the streams open.
	cmd.WaitDelay = time.Second

	err := cmd.Run()
	if cmd.ProcessState == nil {
		return execution{}, err
	}
	result := Result{Stdout: stdout.content, Stderr: string(stderr.content), Exit: cmd.ProcessState.ExitCode()}
	return execution{Result: result, loggedIn: stdout.marked || stderr.marked}, nil
}

// stream keeps the first maxOutputBytes that are written to it. If onMarker is not nil, it starts over after
// the first marker.
type stream struct {
	onMarker func()

	content []byte
	marked  bool
}

func (s *stream) Write(p []byte) (int, error) {
	// The marker may have begun in an earlier write.
	unsearched := max(len(s.content)-len(marker+"\r"), 0)
	s.content = append(s.content, p[:min(len(p), maxOutputBytes-len(s.content))]...)
	if s.onMarker == nil || s.marked {
		return len(p), nil
	}

	if found := markerLine.FindIndex(s.content[unsearched:]); found != nil {
		s.content = s.content[unsearched+found[1]:]
		s.marked = true
		s.onMarker()
	}
	return len(p), nil
}
