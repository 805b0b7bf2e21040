package operator

import (
	"bufio"
	"bytes"
	"os"
	"sync"
)

// fillerBytes is more than a pipe and its reader hold.
const fillerBytes = 256 << 10

// logPipe connects a member's stderr to a log collector that can be stalled.
type logPipe struct {
	writer  *os.File
	stalled sync.Mutex // held while the collector stalls
	blocked bool
	running sync.WaitGroup
}

// newLogPipe returns a pipe whose lines are collected in several tails.
func newLogPipe(tails ...*tail) (*logPipe, error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p := &logPipe{writer: writer}
	p.running.Go(func() {
		defer func() { _ = reader.Close() }()
		p.collect(bufio.NewReader(reader), tails)
	})
	return p, nil
}

func (p *logPipe) collect(lines *bufio.Reader, tails []*tail) {
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return
		}

		p.stalled.Lock()
		if len(line) > 1 { // The filler consists of empty lines.
			for _, t := range tails {
				_, _ = t.Write(line) // It never fails.
			}
		}
		p.stalled.Unlock()
	}
}

// setBlocked stalls the collector and fills the pipe, so that the next line of the member blocks; or it lets the collector continue.
func (p *logPipe) setBlocked(blocked bool) {
	if blocked == p.blocked {
		return
	}
	p.blocked = blocked
	if !blocked {
		p.stalled.Unlock()
		return
	}

	p.stalled.Lock()
	p.running.Go(func() {
		_, _ = p.writer.Write(bytes.Repeat([]byte{'\n'}, fillerBytes)) // It fails only if the pipe was closed meanwhile.
	})
}

// close returns when all lines have been collected. The member must have ended.
func (p *logPipe) close() error {
	p.setBlocked(false)
	err := p.writer.Close()
	p.running.Wait()
	return err
}
