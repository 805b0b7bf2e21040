package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/testenv/gauge"
)

var value = strings.Repeat("x", valueBytes)

// processes are the members of a cluster.
type processes []*exec.Cmd

func (p *processes) run(dir, name, bin string, args ...string) error {
	log, err := os.Create(filepath.Join(dir, name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(bin, args...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	*p = append(*p, cmd)
	return nil
}

func (p *processes) pids() (all []int) {
	for _, cmd := range *p {
		all = append(all, cmd.Process.Pid)
	}
	return all
}

func (p *processes) stop() {
	for _, cmd := range *p {
		_ = cmd.Process.Signal(syscall.SIGTERM)
	}
	for _, cmd := range *p {
		late := time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() })
		_ = cmd.Wait()
		late.Stop()
	}
}

// until calls do until it succeeds.
func until(what string, do func() error) (err error) {
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if err = do(); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s: %w", what, err)
}

// peakBytes returns the most memory that one of the processes has had.
func peakBytes(pids []int) (most int) {
	for _, pid := range pids {
		if peak, err := gauge.PeakRSS(pid); err == nil { // A process that has exited has none.
			most = max(most, int(peak))
		}
	}
	return most
}
