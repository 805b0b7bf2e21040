//go:build unix

package tui

import (
	"context"
	"io"
	"os"
	"os/signal"
	"time"

	tea "github.com/charmbracelet/bubbletea"
	"golang.org/x/sys/unix"
)

// stopWithin is how long the stop signal may take. If the process is still running then, the signal was ignored.
const stopWithin = 300 * time.Millisecond

// suspend handles Ctrl-Z. It replaces tea.Suspend, which waits forever for SIGCONT if the process was not
// stopped.
func (do commander) suspend() tea.Cmd {
	// Under ssh -t or kubectl exec -it, this process group leads the session, so there is no shell. Under a
	// container's init process, it would be stopped but never resumed.
	own, _ := unix.Getpgid(0) // Neither call fails for the calling process.
	first, _ := unix.Getsid(0)
	if own == first || os.Getppid() <= 1 {
		return do(func(context.Context) tea.Msg { return noteMsg("there is no shell to return to; q quits") })
	}
	return tea.Exec(stop{}, func(error) tea.Msg { return tea.ResumeMsg{} })
}

// stop stops the process group while bubbletea has released the terminal.
type stop struct{}

func (stop) Run() error {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, unix.SIGCONT)
	defer signal.Stop(continued)
	if err := unix.Kill(0, unix.SIGTSTP); err != nil {
		return err
	}
	select {
	case <-continued:
	case <-time.After(stopWithin):
	}
	return nil
}

func (stop) SetStdin(io.Reader)  {}
func (stop) SetStdout(io.Writer) {}
func (stop) SetStderr(io.Writer) {}
