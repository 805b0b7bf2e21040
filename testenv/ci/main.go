// Command ci processes `go test -json` output for a stage of .ci/run. It prints the usual plain-text output
// and appends the results to the file named by CI_RECORD, which .ci/run uses for its summary.
//
// It catches two ways in which `go test` can pass without checking anything. It records every skipped test
// with its reason, and it fails if no tests ran or if any alternative in the -run pattern matched nothing.
//
// Pass it the same arguments as `go test`:
//
//	go test -run Soak ./testenv/cluster -json | go run ./testenv/ci -run Soak ./testenv/cluster
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	record, err := os.OpenFile(os.Getenv("CI_RECORD"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("open the file in CI_RECORD: %w", err)
	}
	return errors.Join(report(os.Args[1:], os.Stdin, os.Stdout, record), record.Close())
}

// event is a line of `go test -json` output. Test is empty for package and build events.
type event struct{ Action, Package, Test, Output string }

// test is a test or a subtest that has started.
type test struct {
	pkg, name string
	output    []string
	parent    bool // has subtests, which are counted instead
	ended     bool
}

var (
	// logLine matches the first line of t.Log or t.Skip output.
	logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (?:skipped: )?(.*)`)
	// progress matches the lines that only -v prints.
	progress = regexp.MustCompile(`^(=== (RUN|PAUSE|CONT|NAME)|PASS\n)`)
	// elsewhere matches the skip messages of tests that are run by another stage or another test.
	elsewhere = regexp.MustCompile(`needs -tags soak|needs the tag soak|without -soak or -fresh|runs it in a process of its own`)
)

// results accumulates the results of one `go test` run.
type results struct {
	out, record bytes.Buffer
	verbose     bool
	started     []*test
	byName      map[[2]string]*test
	passed      int
	skipped     int
	failed      bool
}

// report copies the events from in to out as text, and writes "passed N", "skipped TEST: REASON" and "failed
// TEST" lines to record. It writes as events arrive, so the output shows how far a stage got even if it is
// killed.
func report(args []string, in io.Reader, out, record io.Writer) error {
	r := &results{verbose: slices.Contains(args, "-v"), byName: map[[2]string]*test{}}
	for lines, more := bufio.NewReader(in), true; more; {
		line, err := lines.ReadBytes('\n')
		more = err == nil
		if !more && !errors.Is(err, io.EOF) {
			return err
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Output: string(line)}
		}
		if e.Test == "" {
			r.ofPackage(e)
		} else {
			r.ofTest(e)
		}
		if !more {
			fmt.Fprintf(&r.record, "passed %d\n", r.passed)
		}
		if _, err := r.out.WriteTo(out); err != nil {
			return err
		}
		if _, err := r.record.WriteTo(record); err != nil {
			return err
		}
	}
	if r.failed {
		return errors.New("go test failed")
	}
	if i := slices.Index(args, "-run"); i >= 0 && i+1 < len(args) {
		if err := r.checkSelection(args[i+1]); err != nil {
			return err
		}
	}
	if r.passed+r.skipped == 0 {
		return errors.New("go test ran no test")
	}
	return nil
}

func (r *results) ofPackage(e event) {
	if r.verbose || !progress.MatchString(e.Output) {
		r.out.WriteString(e.Output)
	}
	if e.Action != "fail" {
		return
	}
	r.failed = true
	// Tests that were running when the process timed out or crashed never get a final event, so print their
	// output here.
	for _, t := range r.started {
		if t.pkg == e.Package && !t.ended {
			r.printOutput(t)
		}
	}
}

func (r *results) ofTest(e event) {
	t := r.byName[[2]string{e.Package, e.Test}]
	if t == nil {
		t = &test{pkg: e.Package, name: e.Test}
		r.byName[[2]string{e.Package, e.Test}], r.started = t, append(r.started, t)
		for i, c := range e.Test {
			if c != '/' {
				continue
			}
			if parent := r.byName[[2]string{e.Package, e.Test[:i]}]; parent != nil {
				parent.parent = true
			}
		}
	}
	switch e.Action {
	case "output":
		if r.verbose {
			r.out.WriteString(e.Output)
		}
		if !progress.MatchString(e.Output) {
			t.output = append(t.output, e.Output)
		}
	case "pass":
		if !t.parent {
			r.passed++
		}
		t.ended, t.output = true, nil
	case "skip":
		if reason := t.reason(); !elsewhere.MatchString(reason) {
			r.skipped++
			fmt.Fprintf(&r.record, "skipped %s: %s\n", t, reason)
		}
		t.ended, t.output = true, nil
	case "fail":
		r.printOutput(t)
		if !strings.Contains(t.name, "/") {
			fmt.Fprintf(&r.record, "failed %s\n", t)
		}
		t.ended, t.output, r.failed = true, nil, true
	}
}

func (r *results) printOutput(t *test) {
	if !r.verbose {
		r.out.WriteString(strings.Join(t.output, ""))
	}
}

// checkSelection returns an error if any alternative in the -run pattern matched no test, which usually means
// that a test was renamed.
func (r *results) checkSelection(pattern string) (err error) {
	for _, alternative := range split(pattern, '|') {
		var levels []*regexp.Regexp
		for _, level := range split(alternative, '/') {
			re, err := regexp.Compile(level)
			if err != nil {
				return err
			}
			levels = append(levels, re)
		}
		if !slices.ContainsFunc(r.started, func(t *test) bool {
			return slices.EqualFunc(levels, strings.Split(t.name, "/"), (*regexp.Regexp).MatchString)
		}) {
			err = errors.Join(err, fmt.Errorf("-run %s selects no test", alternative))
		}
	}
	return err
}

// split splits pattern at each separator outside brackets, as `go test` does.
func split(pattern string, separator byte) (parts []string) {
	depth, from := 0, 0
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case c == '(' || c == '[':
			depth++
		case c == ')' || c == ']':
			depth--
		case c == separator && depth == 0:
			parts, from = append(parts, pattern[from:i]), i+1
		}
	}
	return append(parts, pattern[from:])
}

// reason returns the last line that the test logged, which is the argument of t.Skip.
func (t *test) reason() string {
	for _, line := range slices.Backward(t.output) {
		if m := logLine.FindStringSubmatch(line); m != nil {
			return m[1]
		}
	}
	return "the test gives no reason"
}

func (t *test) String() string {
	return strings.TrimPrefix(t.pkg, "github.com/tidaldb/tidal/") + " " + t.name
}
