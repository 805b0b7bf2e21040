package viewmodel

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/daemon/api"
)

// detail says everything about the member at the cursor, what matters most first.
func (b *builder) detail() {
	if b.out.Cursor < 0 {
		return
	}
	st, m := b.good.Status, b.out.Members[b.out.Cursor]
	r := &st.Regions[m.row]
	field := func(label, format string, args ...any) {
		b.out.Detail = append(b.out.Detail, Field{Label: label, Value: fmt.Sprintf(format, args...)})
	}
	if m.Now != "" {
		b.out.Detail = append(b.out.Detail, Field{"now", m.Now, m.Severity})
	}
	catchUp := catchUpNote(*r)
	if catchUp != "" && r.Reseed == nil {
		field("progress", "%s", catchUp)
	}
	field("means", "%s", meaning(b.tracks[m.row].now, r))
	if note := Note(*r); note != "" && note != m.Now && note != catchUp {
		field("reason", "%s", note)
	}
	field("behind", "%s entries, %s", m.Behind, m.Delay)
	if r.Reachable {
		process(r, field)
	}
	field("address", "http %s, grpc %s", words.Or(r.HTTPAddr), words.Or(r.GRPCAddr))
	if len(r.Links) > 0 {
		field("links", "%s", b.linksText(r))
	}
	if m.Copies > 0 {
		field("copies", "%s", copiesText(st.Shards, r.Name))
	}
	if b.Pane == PaneDetail {
		b.out.Questions = b.questions(r.Name)
	}
	field("more", "tidalctl members show %s", words.Quote(m.Name))
}

// process is what only the member itself can say.
func process(r *api.Region, field func(label, format string, args ...any)) {
	field("log", "applied %s, committed %s, durable %s, last %s", Applied(*r), words.CountOf(r.CommitIndex), words.CountOf(r.DurableIndex), words.CountOf(r.LastIndex))
	if r.Progress != nil {
		field("stages", "%s", stagesText(r.Progress))
	}
	if r.Disk != nil {
		field("disk", "%s", Disk(*r.Disk))
	}
	field("process", "up %s, boot %s, version %s", words.AgeOf(r.UptimeMS), words.CountOf(r.BootEpoch), orUnknown(r.Version))
}

// copiesText lists the shards of a member by the state of its copies: "shards 1, 3 ready; shard 2 fetching; 14 MiB".
func copiesText(shards []api.Shard, member string) string {
	var states, parts []string
	numbers, size := map[string][]string{}, int64(0)
	for _, s := range shards {
		for _, c := range s.Copies {
			if c.Member != member {
				continue
			}
			if numbers[c.State] == nil {
				states = append(states, c.State)
			}
			numbers[c.State], size = append(numbers[c.State], fmt.Sprint(s.Shard)), size+c.DiskBytes
		}
	}
	for _, state := range states {
		noun := "shards "
		if len(numbers[state]) == 1 {
			noun = "shard "
		}
		parts = append(parts, noun+timeline.List(numbers[state], 8)+" "+state)
	}
	if size > 0 {
		parts = append(parts, words.Bytes(size))
	}
	return strings.Join(parts, "; ")
}

// Disk says how much space a disk has.
func Disk(d api.Disk) string {
	return words.Bytes(int64(d.FreeBytes)) + " of " + words.Bytes(int64(d.TotalBytes)) + " free"
}

func orUnknown(s *string) string {
	if s == nil {
		return words.Unknown
	}
	return words.Or(*s)
}
