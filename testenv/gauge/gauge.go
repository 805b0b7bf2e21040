// Package gauge measures the resource usage of Linux processes for tests and benchmarks.
package gauge

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// RSS returns a process's resident set size in bytes.
func RSS(pid int) (int64, error) { return statusBytes(pid, "VmRSS:") }

// PeakRSS returns the largest resident set size that a process has had, in bytes.
func PeakRSS(pid int) (int64, error) { return statusBytes(pid, "VmHWM:") }

func statusBytes(pid int, label string) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}

	var kibibytes int64
	_, value, _ := strings.Cut(string(status), label)
	if _, err := fmt.Sscan(value, &kibibytes); err != nil {
		return 0, fmt.Errorf("read %s of process %d: %w", label, pid, err)
	}
	return kibibytes << 10, nil
}

// Median returns the median of one or more measurements, without reordering them.
func Median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
