package replay

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Step is one entry of the recorded log. The first step has the roster of the genesis record as its data.
type Step struct {
	Name string // unique, without tabs
	Type pb.EntryType
	Data []byte
}

// String returns the line of s in the recorded log, without the line break.
func (s Step) String() string { return fmt.Sprintf("%s\t%d\t%x", s.Name, s.Type, s.Data) }

// ParseLog returns the steps of a recorded log.
func ParseLog(text string) ([]Step, error) {
	var steps []Step
	for line := range strings.Lines(text) {
		name, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		typeText, dataText, _ := strings.Cut(rest, "\t")
		entryType, err := strconv.Atoi(typeText)
		if err != nil {
			return nil, fmt.Errorf("type of step %q: %w", name, err)
		}
		data, err := hex.DecodeString(dataText)
		if err != nil {
			return nil, fmt.Errorf("data of step %q: %w", name, err)
		}
		steps = append(steps, Step{Name: name, Type: pb.EntryType(entryType), Data: data})
	}
	return steps, nil
}
