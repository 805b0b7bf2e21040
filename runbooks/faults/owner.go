package faults

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// EnvOwner is the environment variable that passes a drill's Owner to its commands.
const EnvOwner = "TIDALCTL_DRILL_ID"

const scriptedSuffix = "+scripts"

// taggedID matches the id of a partition that a drill has created.
var taggedID = regexp.MustCompile(`^f-[0-9a-f]{8}-(d[0-9a-f]{6})$`)

// Owner identifies one run of a drill. Its partitions have its tag in their ids, so that drills that overlap on one
// cluster can tell their faults apart. The zero value stands for an operator, who owns every partition.
type Owner struct {
	Tag string `json:"tag"`
	// Scripted is set if the drill runs other programs than tidalctl. They may create partitions through the API or on
	// another machine, so the drill also owns those without a tag.
	Scripted bool `json:"scripted,omitempty"`
}

// NewOwner returns an Owner with a random tag.
func NewOwner(scripted bool) Owner {
	return Owner{Tag: fmt.Sprintf("d%06x", rand.Uint32N(1<<24)), Scripted: scripted}
}

// ParseOwner reverses String. It returns the zero Owner for anything else.
func ParseOwner(text string) Owner {
	tag, scripted := strings.CutSuffix(text, scriptedSuffix)
	o := Owner{Tag: tag, Scripted: scripted}
	if !taggedID.MatchString(o.PartitionID("00000000")) {
		return Owner{}
	}
	return o
}

// String returns the value for EnvOwner.
func (o Owner) String() string {
	if o.Scripted {
		return o.Tag + scriptedSuffix
	}
	return o.Tag
}

// PartitionID returns the id for a new partition. unique must begin with eight hexadecimal digits.
func (o Owner) PartitionID(unique string) string {
	id := "f-" + unique[:8] // People read it to each other.
	if o.Tag != "" {
		id += "-" + o.Tag
	}
	return id
}

// Owns reports whether o is responsible for ending the partition with the given id.
func (o Owner) Owns(id string) bool {
	if match := taggedID.FindStringSubmatch(id); match != nil && o.Tag != "" {
		return match[1] == o.Tag
	}
	return o.Tag == "" || o.Scripted
}
