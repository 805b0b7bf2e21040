package console

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/past"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

func (t *consoleTool) PastDrills() (shown []viewmodel.PastDrill) {
	for _, d := range t.f.PastDrills() {
		shown = append(shown, viewmodel.PastDrill{Name: d.Name, State: stepState(d.Verdict), Age: max(0, time.Since(d.StartedAt)), Result: pastResult(d)})
	}
	return shown
}

// pastResult says in a few words how a drill has ended.
func pastResult(d past.Drill) string {
	switch {
	case d.Verdict != runbooks.Pass:
		return fmt.Sprintf("%s: %s", d.Verdict, d.DecidedBy)
	case d.Writes == nil:
		return string(d.Verdict)
	}
	return fmt.Sprintf("%s: %s writes, longest pause %s", d.Verdict, words.Count(d.Writes.Acknowledged), kit.Age(d.Writes.LongestPauseMS))
}
