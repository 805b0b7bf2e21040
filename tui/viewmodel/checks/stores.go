package checks

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// agentRunes is how much of an agent's name fits into the Cluster tab's header.
const agentRunes = 12

// Stores returns a summary of each backup store in s, as in "/backups 4s ago via db1".
func Stores(s api.Status) (all []viewmodel.Cell) {
	for _, b := range doctor.BackupStores(s) {
		all = append(all, storeCell(b, b.Store+" "+storeSummary(b, s.At)))
	}
	return all
}

// storeSummary returns a store's recovery point, and its agent or its problem.
func storeSummary(b doctor.BackupStore, now time.Time) string {
	switch {
	case b.State != doctor.StoreOK:
		return b.Age(now) + ", " + b.Condition()
	case b.ServedBy != "":
		return b.Age(now) + " via " + b.ServedBy
	}
	return b.Age(now)
}

func storeCell(b doctor.BackupStore, text string) viewmodel.Cell {
	if b.Bad() {
		return viewmodel.Cell{Text: text, Tone: viewmodel.ToneWarn}
	}
	return viewmodel.Cell{Text: text}
}

// worstStore summarizes the first store that has a problem, or else the one with the oldest recovery point.
func worstStore(stores []doctor.BackupStore, now time.Time) viewmodel.Cell {
	worst := slices.MinFunc(stores, func(a, b doctor.BackupStore) int { return a.RecoveryPoint.Compare(b.RecoveryPoint) })
	if i := slices.IndexFunc(stores, doctor.BackupStore.Bad); i >= 0 {
		worst = stores[i]
	}

	worst.ServedBy = words.Shorten(worst.ServedBy, agentRunes)
	text := storeSummary(worst, now)
	if len(stores) > 1 {
		text += fmt.Sprintf(" (worst of %d)", len(stores))
	}
	return storeCell(worst, text)
}

// backupSections shows the stores that the members have records of, and then the contents of the context's store.
func backupSections(in viewmodel.TabInput) []viewmodel.Section {
	stores := doctor.BackupStores(*in.Status)
	if len(stores) == 0 {
		return []viewmodel.Section{backupsSection(in)}
	}

	s := viewmodel.Section{Title: "backup stores"}
	s.Columns = []viewmodel.Column{{Title: "STORE", Flex: true}, {Title: "STATE"}, {Title: "RECOVERY POINT"}, {Title: "SERVED BY"}}
	for _, b := range stores {
		server := words.Shorten(b.Server(), 2*agentRunes)
		s.AddRow([]viewmodel.Cell{{Text: b.Store}, storeCell(b, b.Condition()), {Text: b.Age(in.Status.At)}, {Text: server}})
	}

	if backupsOf(in).Store == "" {
		return []viewmodel.Section{s}
	}
	return []viewmodel.Section{s, backupsSection(in)}
}
