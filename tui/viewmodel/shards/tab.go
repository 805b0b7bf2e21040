package shards

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Tab shows the grid of shards and members, using only the status. TabChoices.Subject is the member whose
// replica is selected.
type Tab struct{}

// gridMembers is the maximum number of member columns. Larger clusters get one column per replica instead.
const gridMembers = 9

// Title implements viewmodel.Tab.
func (Tab) Title() string { return "Shards" }

// Query implements viewmodel.Tab.
func (Tab) Query(viewmodel.TabInput) (viewmodel.Query, time.Duration) { return viewmodel.Query{}, 0 }

// Problem implements viewmodel.Tab. It follows the status's health reasons, so a planned move is not a
// problem.
func (Tab) Problem(in viewmodel.TabInput) viewmodel.Problem {
	var p viewmodel.Problem
	for _, r := range in.Status.Health.Reasons {
		switch r.Code {
		case "shard_unavailable":
			return viewmodel.Problem{Severity: viewmodel.Crit, Sentence: "A shard has no replica."}
		case "shard_differs":
			p = viewmodel.Problem{Severity: viewmodel.Warn, Sentence: "A shard's replicas differ."}
		case "shard_short":
			p = cmp.Or(p, viewmodel.Problem{Severity: viewmodel.Warn, Sentence: "A shard is under-replicated."})
		}
	}
	for _, s := range in.Status.Shards {
		if i := slices.IndexFunc(s.Copies, copyIsBroken); i >= 0 {
			p = cmp.Or(p, viewmodel.Problem{Severity: viewmodel.Warn, Sentence: fmt.Sprintf("Shard %d is missing its replica on %s.", s.Shard, s.Copies[i].Member)})
		}
	}
	return p
}

func copyIsBroken(c api.ShardCopy) bool {
	return c.Differs || c.State == api.CopyFailed || c.State == api.CopyUnreachable
}

// Key implements viewmodel.KeyTaker: left and right choose a copy of the selected shard.
func (Tab) Key(in viewmodel.TabInput, key string) (viewmodel.TabChoices, bool) {
	by := map[string]int{"left": -1, "h": -1, "right": 1, "l": 1}[key]
	s, ok := shardNamed(in.Status, in.Selected.Name)
	if by == 0 || !ok || len(s.Copies) == 0 {
		return in.TabChoices, false
	}
	copies := copiesInOrder(in.Status, s)
	in.Subject = copies[min(max(0, chosenCopy(copies, in.Subject)+by), len(copies)-1)].Member
	return in.TabChoices, true
}

func shardNamed(st *api.Status, name string) (api.Shard, bool) {
	if i := slices.IndexFunc(st.Shards, func(s api.Shard) bool { return strconv.Itoa(s.Shard) == name }); i >= 0 {
		return st.Shards[i], true
	}
	return api.Shard{}, false
}

// copiesInOrder returns s's replicas in roster order, which matches the columns.
func copiesInOrder(st *api.Status, s api.Shard) []api.ShardCopy {
	position := func(c api.ShardCopy) uint { // a member outside the roster is last
		return uint(slices.IndexFunc(st.Regions, func(r api.Region) bool { return r.Name == c.Member }))
	}
	return slices.SortedStableFunc(slices.Values(s.Copies), func(a, b api.ShardCopy) int { return cmp.Compare(position(a), position(b)) })
}

// chosenCopy returns the index of the member's copy, or else of the first broken one, or else 0.
func chosenCopy(copies []api.ShardCopy, member string) int {
	if i := slices.IndexFunc(copies, func(c api.ShardCopy) bool { return c.Member == member }); i >= 0 {
		return i
	}
	return max(0, slices.IndexFunc(copies, copyIsBroken))
}

// Page implements viewmodel.Tab.
func (Tab) Page(in viewmodel.TabInput) viewmodel.Page {
	st := in.Status
	p := viewmodel.Page{
		Title:   "shards",
		Purpose: "Shards spread large collections across members. This cluster has none.",
		Create:  `curl -X PUT -d '{"sharded":true}' ` + observerURL(st) + "/collections/NAME",
		Legend: []string{
			"CAN LOSE  how many disks can fail before the shard loses its last copy",
			"LAG       how many log entries the slowest copy is behind the leader",
		},
	}
	if len(st.Shards) == 0 {
		return p
	}
	holders, ready := shardHolders(st), api.ReadyCopies(st.Shards)
	p.Keys = []viewmodel.Key{{Key: "h l", Word: "member"}}
	p.Remark = fmt.Sprintf("%s, %d of %d copies ready", words.Plural(len(st.Shards), "shard"), int(readyCopies(st)), allCopies(st))
	p.Table = shardGrid(st, holders, ready, in.Subject)
	p.Detail = func(r viewmodel.Row) []viewmodel.Section { return shardDetail(in, r) }
	if moves := movesSection(st); len(moves.Rows) > 0 {
		p.Urgent = []viewmodel.Section{moves}
	}
	p.Below = []viewmodel.Section{holdersSection(st, holders)}
	return p
}

// observerURL is the address of the member that gave the status.
func observerURL(st *api.Status) string {
	if i := slices.IndexFunc(st.Regions, func(r api.Region) bool { return r.Name == st.Observer }); i >= 0 {
		return cmp.Or(st.Regions[i].HTTPAddr, "MEMBER")
	}
	return "MEMBER"
}

func readyCopies(st *api.Status) (n float64) {
	for _, ready := range api.ReadyCopies(st.Shards) {
		n += float64(ready)
	}
	return n
}

func allCopies(st *api.Status) (n int) {
	for _, s := range st.Shards {
		n += len(s.Copies)
	}
	return n
}

// shardHolders returns the roster's members, plus any others that hold a replica. For a large roster, it
// returns only the members that hold replicas.
func shardHolders(st *api.Status) []string {
	var names, holders []string
	for _, s := range st.Shards {
		for _, c := range s.Copies {
			if !slices.Contains(holders, c.Member) {
				holders = append(holders, c.Member)
			}
		}
	}
	for i := range st.Regions {
		if r := &st.Regions[i]; len(st.Regions) <= gridMembers && r.Role != api.RoleRemoved || slices.Contains(holders, r.Name) {
			names = append(names, r.Name)
		}
	}
	return append(names, slices.DeleteFunc(holders, func(name string) bool { return slices.Contains(names, name) })...)
}

func shardGrid(st *api.Status, holders []string, ready []int, chosen string) viewmodel.Table {
	byMember, titles := len(holders) <= gridMembers, holders
	if !byMember {
		titles = nil
		for i := range len(slices.MaxFunc(st.Shards, func(a, b api.Shard) int { return len(a.Copies) - len(b.Copies) }).Copies) {
			titles = append(titles, "COPY "+strconv.Itoa(i+1))
		}
	}
	t := viewmodel.Table{Columns: []viewmodel.Column{{Title: "SHARD", Width: 5, Right: true}}}
	for _, title := range titles {
		t.Columns = append(t.Columns, viewmodel.Column{Title: title, Want: 9})
	}
	t.Columns = append(t.Columns, viewmodel.Column{Title: "CAN LOSE", Width: 8}, viewmodel.Column{Title: "SIZE", Width: 7, Right: true, Drop: 1}, viewmodel.Column{Title: "LAG", Width: 5, Right: true, Drop: 2})
	for i, s := range st.Shards {
		name, copies := strconv.Itoa(s.Shard), copiesInOrder(st, s)
		row := viewmodel.Row{Kind: "shard", Name: name, Next: shardAdvice(st, s), Cells: slices.Repeat([]viewmodel.Cell{{}}, 1+len(titles))}
		row.Cells[0].Text = name
		for n, c := range copies {
			cell, column := copyCell(c), 1+n
			if byMember {
				column = 1 + slices.Index(holders, c.Member)
			} else {
				cell.Text = c.Member
			}
			row.Cells[column], row.Words = cell, row.Words+c.Member+" "+c.State+" "
			if n == chosenCopy(copies, chosen) {
				row.Focus, row.Args = column, []string{name, c.Member} // as they follow "reseed --shard"
			}
		}
		size, lag := viewmodel.Dim(words.Unknown), viewmodel.Dim(words.Unknown)
		if ready[i] > 0 {
			size = viewmodel.Cell{Text: words.Bytes(slices.MaxFunc(copies, func(a, b api.ShardCopy) int { return cmp.Compare(a.DiskBytes, b.DiskBytes) }).DiskBytes)}
		}
		if n := shardLag(s); n >= 0 {
			lag = viewmodel.Cell{Text: words.Compact(uint64(n))}
		}
		row.Cells = append(row.Cells, canLoseCell(ready[i], len(copies)), size, lag)
		t.Rows = append(t.Rows, row)
	}
	return t
}

// copyCell shows a replica's state as a symbol and a word.
func copyCell(c api.ShardCopy) viewmodel.Cell {
	switch {
	case c.State == api.CopyReady && c.Differs:
		return viewmodel.Cell{Mark: viewmodel.MarkSlow, Text: "differs", Tone: viewmodel.ToneWarn}
	case c.State == api.CopyReady:
		return viewmodel.Cell{Mark: viewmodel.MarkUp, Text: "ready", Tone: viewmodel.ToneOK}
	case c.State == api.CopyFetching && c.Total > 0:
		return viewmodel.Cell{Mark: viewmodel.MarkBusy, Text: fmt.Sprintf("%d%%", 100*c.Bytes/c.Total), Tone: viewmodel.ToneStrong}
	case c.State == api.CopyFetching:
		return viewmodel.Cell{Mark: viewmodel.MarkBusy, Text: "moving", Tone: viewmodel.ToneStrong}
	case c.State == api.CopyUnreachable:
		return viewmodel.Cell{Mark: viewmodel.MarkDown, Text: "down", Tone: viewmodel.ToneCrit}
	case c.State == api.CopyFailed:
		return viewmodel.Cell{Mark: viewmodel.MarkDown, Text: "failed", Tone: viewmodel.ToneCrit}
	}
	return viewmodel.Cell{Mark: viewmodel.MarkUnknown, Text: c.State, Tone: viewmodel.ToneWarn}
}

// canLoseCell shows how many disks a shard can lose. It ignores the Raft quorum, which is shown separately.
func canLoseCell(ready, placed int) viewmodel.Cell {
	switch n := api.CanLose(placed, []int{ready}); {
	case ready == 0:
		return viewmodel.Cell{Text: "no copy", Tone: viewmodel.ToneCrit}
	case n == 0:
		return viewmodel.Cell{Text: "none", Tone: viewmodel.ToneWarn}
	default:
		return viewmodel.Cell{Text: words.Plural(n, "disk")}
	}
}

// shardLag returns the lag of the slowest ready copy in entries, or unknown.
func shardLag(s api.Shard) float64 {
	lag := float64(viewmodel.Unknown)
	for _, c := range s.Copies {
		if c.State == api.CopyReady && c.LagEvents != nil {
			lag = max(lag, float64(*c.LagEvents))
		}
	}
	return lag
}

// shardAdvice returns the suggested fix for s. It never suggests `shards reset`, because that discards writes
// and a member with a replica may still come back.
func shardAdvice(st *api.Status, s api.Shard) viewmodel.Advice {
	for _, c := range s.Copies {
		member := words.Quote(c.Member)
		switch {
		case c.Differs:
			return viewmodel.Advice{Text: "The copies differ. Compare them to find the wrong one.", Command: "tidalctl verify"}
		case c.State == api.CopyFailed && api.ReadyCopies([]api.Shard{s})[0] > 0:
			return viewmodel.Advice{Text: "The copy on " + c.Member + " cannot be read. A reseed fetches it again.", Command: fmt.Sprintf("tidalctl reseed %s --shard %d", member, s.Shard)}
		}
	}

	var advice viewmodel.Advice
	for _, c := range s.Copies {
		if !copyIsBroken(c) {
			continue
		}

		isMember := slices.ContainsFunc(st.Regions, func(r api.Region) bool { return r.Name == c.Member })
		if isMember {
			return viewmodel.Advice{Text: "The copy on " + c.Member + " is not available.", Command: "tidalctl why " + words.Quote(c.Member)}
		}

		// A former member is listed by its id, which "tidalctl why" does not accept.
		advice = viewmodel.Advice{Text: "A copy was on a member that has left the cluster.", Command: "tidalctl status"}
	}
	return advice
}

// copiesTable lists the shards' replicas and their log indexes, highlighting the chosen member.
func copiesTable(st *api.Status, shards []api.Shard, chosen string) viewmodel.Table {
	t := viewmodel.Table{Columns: []viewmodel.Column{
		{Title: "SHARD", Right: true, Drop: 3}, {Title: "COPY", Flex: true, Want: 8}, {Title: "STATE", Want: 9}, {Title: "APPLIED", Right: true},
		{Title: "ON DISK", Right: true, Drop: 1}, {Title: "LAG", Width: 5, Right: true}, {Title: "SIZE", Width: 7, Right: true, Drop: 2},
	}}
	index := func(n uint64) viewmodel.Cell {
		if n == 0 {
			return viewmodel.Dim(words.Unknown)
		}
		return viewmodel.Cell{Text: words.Count(n)}
	}

	for _, s := range shards {
		for _, c := range copiesInOrder(st, s) {
			member, size := viewmodel.Cell{Text: c.Member}, viewmodel.Dim(words.Unknown)
			if c.Member == chosen {
				member.Tone = viewmodel.ToneStrong
			}
			if c.State == api.CopyReady {
				size = viewmodel.Cell{Text: words.Bytes(c.DiskBytes)}
			}
			t.AddRow([]viewmodel.Cell{
				{Text: strconv.Itoa(s.Shard)}, member, copyCell(c), index(c.AppliedIndex), index(c.DurableIndex), {Text: words.CountOf(c.LagEvents)}, size,
			})
		}
	}
	return t
}

func shardDetail(in viewmodel.TabInput, r viewmodel.Row) []viewmodel.Section {
	s, _ := shardNamed(in.Status, r.Name)
	ready := api.ReadyCopies([]api.Shard{s})[0]
	about := viewmodel.Section{Title: "shard " + r.Name, Remark: fmt.Sprintf("slots %d-%d, %d of %d copies ready", s.Slots[0], s.Slots[1], ready, len(s.Copies))}
	if len(r.Args) > 1 { // It has a copy.
		about.Table = copiesTable(in.Status, []api.Shard{s}, r.Args[1])
	}

	next := viewmodel.Section{Title: "next"}
	for _, c := range s.Copies {
		if c.Error != "" {
			next.Say(viewmodel.ToneCrit, c.Member+": "+c.Error)
		}
	}
	sections := []viewmodel.Section{about}
	next.Add("", r.Next.Text)
	next.AddCommand("", r.Next.Command)
	if len(next.Lines) > 0 {
		sections = append(sections, next)
	}
	lag := in.HistorySection("entries behind, slowest copy", 10, func(st *api.Status) float64 {
		i := slices.IndexFunc(st.Shards, func(then api.Shard) bool { return then.Shard == s.Shard })
		if i < 0 {
			return viewmodel.Unknown
		}
		return shardLag(st.Shards[i])
	})
	return append(sections, lag, in.HistorySection("ready copies", float64(allCopies(in.Status)), readyCopies))
}

// movesSection lists the replicas that are being transferred.
func movesSection(st *api.Status) viewmodel.Section {
	s := viewmodel.Section{Title: "moves", Table: viewmodel.Table{Columns: []viewmodel.Column{{}, {}, {Flex: true}, {Right: true}}}}
	for _, shard := range st.Shards {
		for _, c := range shard.Copies {
			if c.State != api.CopyFetching {
				continue
			}
			bar, size := viewmodel.Dim("waiting"), viewmodel.Cell{}
			if c.Total > 0 {
				bar = viewmodel.Cell{Bar: true, Done: float64(c.Bytes) / float64(c.Total), Text: fmt.Sprintf("%3d%%", 100*c.Bytes/c.Total)}
				size = viewmodel.Dim(words.Bytes(c.Bytes) + " of " + words.Bytes(c.Total))
			}
			s.AddRow([]viewmodel.Cell{{Text: "shard " + strconv.Itoa(shard.Shard)}, {Text: "to " + c.Member}, bar, size})
		}
	}
	s.Remark = words.Plural(len(s.Rows), "copy")
	return s
}

// holdersSection shows how evenly the copies are spread, and how full the disks are.
func holdersSection(st *api.Status, holders []string) viewmodel.Section {
	s := viewmodel.Section{Title: "copies by member", Table: viewmodel.Table{Columns: []viewmodel.Column{
		{Title: "MEMBER"}, {Title: "READY", Right: true}, {Title: "SIZE", Width: 7, Right: true}, {Title: "DISK USED", Flex: true}, {Title: "FREE", Width: 7, Right: true, Drop: 1},
	}}}
	for _, name := range holders {
		ready, placed, bytes := 0, 0, int64(0)
		for _, shard := range st.Shards {
			for _, c := range shard.Copies {
				if c.Member != name {
					continue
				}
				placed, bytes = placed+1, bytes+c.DiskBytes
				if c.State == api.CopyReady {
					ready++
				}
			}
		}
		missing := viewmodel.Dim(words.Unknown)
		cells := []viewmodel.Cell{{Text: name}, {Text: fmt.Sprintf("%d of %d", ready, placed)}, missing, missing, missing}
		if ready < placed {
			cells[1].Tone = viewmodel.ToneWarn
		}
		if i := slices.IndexFunc(st.Regions, func(r api.Region) bool { return r.Name == name }); i >= 0 && st.Regions[i].Reachable {
			cells[2] = viewmodel.Cell{Text: words.Bytes(bytes)}
			if d := st.Regions[i].Disk; d != nil && d.TotalBytes > 0 {
				cells[3], cells[4] = diskCell(d), viewmodel.Cell{Text: words.Bytes(int64(d.FreeBytes))}
			}
		}
		s.AddRow(cells)
	}
	return s
}

func diskCell(d *api.Disk) viewmodel.Cell {
	used := 1 - float64(d.FreeBytes)/float64(d.TotalBytes)
	c := viewmodel.Cell{Bar: true, Done: used, Text: fmt.Sprintf("%3.0f%%", 100*used)}
	if d.Full {
		c.Tone = viewmodel.ToneCrit
	}
	return c
}
