package timeline

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/model/journal"
)

// Damage is the sum of some members' counts of their clients' writes.
type Damage struct {
	Writes, Failed uint64
	// Partial is set if a member was still counting, or crashed before it finished.
	Partial bool

	members []string
}

func (d *Damage) add(member string, f journal.WritesFailed) {
	d.Writes += f.Writes
	d.Failed += f.Failed
	d.Partial = d.Partial || f.Ongoing

	if !slices.Contains(d.members, member) {
		d.members = append(d.members, member)
		slices.Sort(d.members)
	}
}

// String describes the counts. It names the members, because one without failures does not record its writes.
func (d Damage) String() string {
	if d.Partial {
		return fmt.Sprintf("at least %d of the writes to %s failed", d.Failed, List(d.members, 3))
	}
	return fmt.Sprintf("%d of %d writes to %s failed", d.Failed, d.Writes, List(d.members, 3))
}

// clause returns the counts as the end of an outage's line, or "" if no write failed.
func (d Damage) clause() string {
	if d.Failed == 0 {
		return ""
	}
	return "; " + d.String()
}

// assignDamage adds each period of failed writes to the outage that contains it, and returns lines for the other periods.
func (l Log) assignDamage(outages []Outage) (lines []Line) {
	type period struct {
		member  string
		started int64
	}
	counted := map[period]bool{}

	// A period's last record supersedes the earlier ones.
	for _, r := range slices.Backward(l.records) {
		f, ok := r.fact.(journal.WritesFailed)
		p := period{r.Member, f.StartedAt.UnixMilli()}
		if !ok || counted[p] {
			continue
		}
		counted[p] = true

		end := f.StartedAt.Add(milliseconds(f.DurationMS))
		if i := containing(outages, f.StartedAt, end); i >= 0 {
			outages[i].Damage.add(r.Member, f)
		} else {
			lines = append(lines, damageLine(r, f, end))
		}
	}
	return lines
}

func damageLine(r record, f journal.WritesFailed, end time.Time) Line {
	line := r.line()
	line.At = end
	line.Text = fmt.Sprintf("%d of %d writes failed within %s (%s)", f.Failed, f.Writes, lasted(milliseconds(f.DurationMS)), f.Code)
	if f.Ongoing {
		line.Text += ", at the last count"
	}

	line.topic = r.Kind + "/" + r.Member
	line.Damage.add(r.Member, f)
	return line
}
