package backup

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
)

// retireStore implements "backup disable --store".
func retireStore(ctx context.Context, f *kit.Factory, store string, yes bool) error {
	const notRetired = "the store was not retired"
	c, err := f.Connect()
	if err != nil {
		return ctl.Failed(notRetired, err)
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return ctl.Failed(notRetired, err)
	}
	name, err := followedStore(s, store)
	if err != nil {
		return ctl.Failed(notRetired, err)
	}

	summary := ctl.Lines("Then doctor and the alerts would stop expecting a follower for " + name + ", until one reports again.")
	if err := f.Confirm(ctx, yes, "Retire the store?", summary); err != nil {
		return ctl.Failed(notRetired, err)
	}

	record, _ := s.BackupRecord()
	isOther := func(other api.FollowedStore) bool { return other.Following && other.Store != name }
	report := api.BackupReport{Store: name, Retired: true}
	if !slices.ContainsFunc(record.Stores(), isOther) {
		report.Following = new(false)
	}
	if err := c.ReportBackup(ctx, report); err != nil {
		return ctl.Failed(notRetired, err)
	}

	jobs := backupJobs{Enabled: report.Following == nil, Store: name, Units: []string{}}
	document := jobsDocument(jobs)
	document.View = func(bool) output.View { return output.View{Headline: "no follower is expected for " + name} }
	return f.Finish(document)
}

// followedStore returns the name under which the members know store.
func followedStore(s api.Status, store string) (string, error) {
	record, _ := s.BackupRecord()
	var try []string
	for _, followed := range record.Stores() {
		if followed.Store == store || followed.Store == stores.Name(store) {
			return followed.Store, nil
		}
		if followed.Following {
			try = append(try, "tidalctl backup disable --store "+words.Quote(followed.Store))
		}
	}
	return "", &cmderr.NotFoundError{Kind: "followed store", Name: store, Try: try}
}

// ownStore returns the name of the store that this host's backup jobs use, or "".
func ownStore() string {
	variables, _ := systemd.Unit{EnvironmentFiles: []string{settingsFile}}.Variables() // A host without jobs has no file.
	if variables["BACKUP_STORE"] == "" {
		return ""
	}
	return stores.Name(variables["BACKUP_STORE"])
}

// retireFormerStore tells the members that this host no longer follows a store. Its follower cannot do so itself,
// because it does not know why systemd has stopped it.
func retireFormerStore(ctx context.Context, f *kit.Factory, c *client.Client, store string) {
	if store == "" {
		return
	}

	err := c.ReportBackup(ctx, api.BackupReport{Store: store, Retired: true})
	if err != nil {
		f.Note("warning: the members still expect a follower for " + store + "; run: tidalctl backup disable --store " + words.Quote(store))
	}
}
