package operator

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// hangTime is longer than any incident.
const hangTime = 30 * time.Minute

// setReadsHang starts or stops delaying m's reads with strace. The test is skipped if strace is missing.
func (p *Processes) setReadsHang(m *realMachine, hang bool) {
	if m.tracer != nil {
		_ = m.tracer.Process.Kill() // It ends with the member too.
		_ = m.tracer.Wait()
		m.tracer = nil
	}
	if !hang {
		return
	}

	if _, err := exec.LookPath("strace"); err != nil {
		p.t.Skip("skipped: hanging reads need strace")
	}

	m.tracer = exec.Command("strace", "-f", "-qq", "-o", os.DevNull, "-p", strconv.Itoa(m.process.PID()),
		"-e", "trace=pread64", "-e", fmt.Sprintf("inject=pread64:delay_enter=%d", hangTime.Microseconds()))
	m.tracer.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	p.check(m.tracer.Start())
	if !within(10*time.Second, 20*time.Millisecond, func() bool { return isTraced(m.process.PID()) }) {
		p.t.Skip("skipped: strace may not attach to a member")
	}
}

// ReadsWait implements Site.
func (p *Processes) ReadsWait(name string) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/syscall", p.machines[name].process.PID())) // The pattern is valid.
	return slices.ContainsFunc(threads, func(thread string) bool {
		call, err := os.ReadFile(thread)
		return err == nil && strings.HasPrefix(string(call), fmt.Sprint(syscall.SYS_PREAD64, " "))
	})
}

func isTraced(pid int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return err == nil && !strings.Contains(string(status), "TracerPid:\t0\n")
}
