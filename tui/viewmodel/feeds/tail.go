package feeds

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// tailChanges is how many changes a Tail keeps, which is enough to fill a tall screen.
const tailChanges = 64

// Tail is the newest changes of a feed.
type Tail struct {
	Feed    string       `json:"feed"`
	Changes []TailChange `json:"changes,omitempty"` // newest first
	Behind  bool         `json:"behind,omitempty"`  // changes arrive faster than they are read, so some are left out
	Error   string       `json:"error,omitempty"`   // why newer changes were not read

	pending bool // the first poll is under way
}

// TailChange is a change without its data, which can be large.
type TailChange struct {
	Position   string    `json:"id"`
	At         time.Time `json:"at"`
	Kind       string    `json:"kind"`
	Collection string    `json:"collection,omitempty"`
	Item       string    `json:"item,omitempty"`
	User       string    `json:"user,omitempty"`
	What       string    `json:"what,omitempty"`
}

// Add returns a copy of t that includes changes, which must be in log order.
func (t Tail) Add(changes []api.Change) Tail {
	var all []TailChange
	for _, c := range slices.Backward(changes[max(0, len(changes)-tailChanges):]) {
		x := TailChange{Position: c.ID, Kind: c.Kind, Collection: c.Collection, Item: c.Item, User: c.User}
		if c.At != nil {
			x.At = *c.At
		}
		switch c.Kind {
		case api.KindSignal:
			x.What = c.Signal
			if c.Weight != 1 && c.Weight != 0 {
				x.What += ", weight " + strconv.FormatFloat(c.Weight, 'f', -1, 64)
			}
		case api.KindItem:
			x.What = viewmodel.TitleOf(c.Attrs)
		case api.KindEmbedding:
			x.What = fmt.Sprintf("%d dimensions", len(c.Vector))
		case api.KindHardNeg:
			x.What = c.Op
		}
		all = append(all, x)
	}
	t.Changes = append(all, t.Changes[:min(len(t.Changes), tailChanges-len(all))]...)
	return t
}

func (t Tail) section() viewmodel.Section {
	s := viewmodel.Section{Title: "newest changes in " + t.Feed, Remark: "live; the checkpoint does not move"}
	switch {
	case t.Error != "":
		s.Remark = ""
		s.Say(viewmodel.ToneWarn, "Cannot read newer changes: "+t.Error)
	case t.Behind:
		s.Say(viewmodel.ToneWarn, "Changes are arriving too fast for this screen, so some are skipped.")
	case t.pending:
		s.Say(viewmodel.ToneDim, "Reading the log.")
	case len(t.Changes) == 0:
		s.Say(viewmodel.ToneDim, "This feed has no recent changes. New changes will appear here.")
	}
	s.Columns = []viewmodel.Column{
		{Title: "TIME"}, {Title: "KIND", Width: 7}, {Title: "COLLECTION", Drop: 1}, {Title: "ITEM"},
		{Title: "USER", Drop: 2}, {Title: "CHANGE", Flex: true}, {Title: "POSITION", Drop: 3},
	}
	for _, c := range t.Changes {
		s.AddRow([]viewmodel.Cell{
			viewmodel.Dim(c.At.UTC().Format("15:04:05.000")), {Text: c.Kind, Tone: changeTone(c.Kind)},
			viewmodel.Dim(c.Collection), {Text: c.Item}, {Text: c.User}, {Text: c.What}, viewmodel.Dim(c.Position),
		})
	}
	return s
}

func changeTone(kind string) viewmodel.Tone {
	switch kind {
	case api.KindSignal:
		return viewmodel.ToneOK
	case api.KindDelete, api.KindDeleteUser, api.KindSchema, api.KindDeleteCollection:
		return viewmodel.ToneWarn
	}
	return viewmodel.ToneStrong
}

// summaries breaks the changes down by kind and by item. It returns nil if there are none.
func (t Tail) summaries() []viewmodel.Section {
	if len(t.Changes) == 0 {
		return nil
	}
	shares := func(title string, of func(TailChange) string) viewmodel.Section {
		const most = 5
		counts := map[string]int{}
		for _, c := range t.Changes {
			if key := of(c); key != "" {
				counts[key]++
			}
		}
		keys := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b)) })
		s := viewmodel.Section{Title: title, Remark: fmt.Sprintf("of the newest %d", len(t.Changes)), Extra: true}
		s.Columns = []viewmodel.Column{{Width: 22}, {Width: 3, Right: true}, {Flex: true}}
		for _, key := range keys[:min(most, len(keys))] {
			s.AddRow([]viewmodel.Cell{{Text: key}, {Text: strconv.Itoa(counts[key])}, {Bar: true, Done: float64(counts[key]) / float64(counts[keys[0]])}})
		}
		return s
	}
	return []viewmodel.Section{
		shares("kinds", func(c TailChange) string {
			if c.Collection == "" {
				return c.Kind
			}
			return c.Kind + " in " + c.Collection
		}),
		shares("busiest items", func(c TailChange) string { return c.Item }),
	}
}
