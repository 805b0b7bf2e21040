package checks

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// BackupsReport lists a backup store's contents. It is the Checks tab's poll result.
type BackupsReport struct {
	Store   string          `json:"store,omitempty"`   // empty if the context has no store
	Error   string          `json:"error,omitempty"`   // why the store was not read
	ReadAt  time.Time       `json:"read_at,omitzero"`  // local time of the read; later polls may return a cached report
	Backups []BackupSummary `json:"backups"`           // complete backups, newest first
	Logs    []LogSummary    `json:"logs,omitempty"`    // newest first
	Damaged []string        `json:"damaged,omitempty"` // names of corrupt metadata files
}

// BackupSummary is a backup without its files.
type BackupSummary struct {
	ID        string    `json:"id"`
	ClusterID string    `json:"cluster_id"`
	TakenAt   time.Time `json:"taken_at"`
	Until     time.Time `json:"until,omitzero"` // see api.Snapshot
	Index     uint64    `json:"index"`
	Bytes     int64     `json:"bytes"`
	NewBytes  int64     `json:"new_bytes"`
}

// LogSummary is a time range that point-in-time recovery can restore.
type LogSummary struct {
	ClusterID string    `json:"cluster_id"`
	From      time.Time `json:"from"`
	To        time.Time `json:"to"`
	LastIndex uint64    `json:"last_index"`
}

// of returns the backups of one cluster.
func (r BackupsReport) of(cluster string) []BackupSummary {
	return slices.DeleteFunc(slices.Clone(r.Backups), func(b BackupSummary) bool { return b.ClusterID != cluster })
}

// logOf returns the newest range of a cluster, or the zero LogSummary.
func (r BackupsReport) logOf(cluster string) LogSummary {
	if i := slices.IndexFunc(r.Logs, func(l LogSummary) bool { return l.ClusterID == cluster }); i >= 0 {
		return r.Logs[i]
	}
	return LogSummary{}
}

// For converts the report to doctor's input for the given cluster.
func (r BackupsReport) For(cluster string) doctor.Backups {
	b := doctor.Backups{Store: r.Store}
	if r.Error != "" {
		b.Err = errors.New(r.Error)
		return b
	}
	b.LogEnd, b.Damaged = r.logOf(cluster).To, r.Damaged
	if own := r.of(cluster); len(own) > 0 {
		b.Newest, b.Until = own[0].TakenAt, own[0].Until
	}
	if len(r.Backups) > 0 && r.Backups[0].ClusterID != cluster {
		b.Other = r.Backups[0].ClusterID
	}
	return b
}

// backupsOf returns the displayed cluster's backups, as of the last poll.
func backupsOf(in viewmodel.TabInput) doctor.Backups {
	report, polled := viewmodel.DataOf[BackupsReport](in.Report())
	if !polled {
		return doctor.Backups{Pending: true}
	}
	b := report.For(in.Status.ClusterID)
	b.ReadAgo = max(0, in.Now.Sub(cmp.Or(report.ReadAt, in.Report().At)))
	return b
}

// Backups returns what the last poll found, for the verdict.
func (Tab) Backups(in viewmodel.TabInput) doctor.Backups { return backupsOf(in) }

// recoveryAge formats the recovery point's age. A copied log keeps advancing between reads of the store, so
// its age is given as of the last read.
func recoveryAge(b doctor.Backups, now time.Time) string {
	age := now.Sub(b.RecoveryPoint())
	if b.RecoveryPoint().Equal(b.LogEnd) {
		return words.WholeSeconds(age-b.ReadAgo) + " behind"
	}
	return words.WholeSeconds(age) + " ago"
}

// RecoveryPoint returns the recovery point for the Cluster tab. It prefers the members' records to the context's store,
// and its text is empty if neither is known.
func (Tab) RecoveryPoint(in viewmodel.TabInput) viewmodel.Cell {
	if stores := doctor.BackupStores(*in.Status); len(stores) > 0 {
		return worstStore(stores, in.Status.At)
	}

	switch b := backupsOf(in); {
	case b.Store == "":
		return viewmodel.Cell{}
	case b.Err != nil:
		return viewmodel.Cell{Text: "unknown", Tone: viewmodel.ToneWarn}
	case b.RecoveryPoint().IsZero():
		return viewmodel.Cell{Text: "none", Tone: viewmodel.ToneWarn}
	case slices.ContainsFunc(examine(in), func(f doctor.Finding) bool {
		return f.Bad() && (f.Check == "recovery_point" || f.Check == "backup_age" && b.LogEnd.IsZero())
	}):
		return viewmodel.Cell{Text: recoveryAge(b, in.Status.At), Tone: viewmodel.ToneWarn}
	default:
		return viewmodel.Cell{Text: recoveryAge(b, in.Status.At)}
	}
}

// backupsSection shows the cluster's recovery point, followed by its backups.
func backupsSection(in viewmodel.TabInput) viewmodel.Section {
	const moment = "2006-01-02 15:04:05Z"
	s := viewmodel.Section{Title: "backups"}
	report, polled := viewmodel.DataOf[BackupsReport](in.Report())
	own := report.of(in.Status.ClusterID)
	s.Remark = report.Store
	found, log := backupsOf(in), report.logOf(in.Status.ClusterID)
	if report.Store != "" && found.ReadAgo > 30*time.Second {
		s.Remark += ", as of " + words.Age(found.ReadAgo) + " ago"
	}
	switch {
	case !polled:
		s.Say(viewmodel.ToneDim, "The store has not been read yet.")
	case report.Store == "":
		s.Add("", "Set a backup store in the context to see backups here.")
		s.AddCommand("", "tidalctl help contexts")
	case report.Error != "":
		s.Say(viewmodel.ToneWarn, "Cannot read the store: "+report.Error)
	case len(own) == 0:
		s.Add("", "The store has no backup of this cluster.")
		s.AddCommand("", "tidalctl backup save "+words.Quote(report.Store))
	default:
		point := found.RecoveryPoint().UTC().Format(moment) + ", " + recoveryAge(found, in.Status.At)
		if last, index := in.Status.RelayLogLen, max(own[0].Index, log.LastIndex); last != nil && *last >= index {
			point += "; " + words.Plural(int(*last-index), "log entry") + " since"
		}
		s.AddCell("recovery point", viewmodel.Cell{Text: point, Tone: viewmodel.ToneStrong})
		if !log.To.IsZero() {
			from := log.From.Add(time.Second - 1) // rounded up, so that the second that is shown can be restored
			s.Add("restorable", from.UTC().Format(moment)+" to "+log.To.UTC().Format(moment))
		}
		s.Columns = []viewmodel.Column{{Title: "BACKUP"}, {Title: "TAKEN", Flex: true}, {Title: "AGO", Right: true}, {Title: "INDEX", Right: true, Drop: 2}, {Title: "SIZE", Right: true}, {Title: "NEW", Right: true, Drop: 1}}
		for _, b := range own {
			s.AddRow([]viewmodel.Cell{
				{Text: b.ID[:min(8, len(b.ID))]}, {Text: b.TakenAt.UTC().Format("2006-01-02 15:04Z")}, viewmodel.Dim(words.WholeSeconds(in.Status.At.Sub(b.TakenAt))),
				{Text: words.Count(b.Index)}, {Text: words.Bytes(b.Bytes)}, viewmodel.Dim(words.Bytes(b.NewBytes)),
			})
		}
	}
	return s
}
