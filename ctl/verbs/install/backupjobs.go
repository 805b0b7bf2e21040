package install

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
)

// backupSettings is the file in which "tidalctl backup enable" configures the backup jobs.
const backupSettings = "backup.env"

// updateBackupJobs makes the backup jobs in dir, if there are any, connect to the members that current lists. former is
// the manifest that it has replaced. A running follower needs no restart, because it finds new members by itself.
func updateBackupJobs(dir string, former, current bundle.Manifest) error {
	path := filepath.Join(dir, backupSettings)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	variables, err := systemd.Unit{EnvironmentFiles: []string{path}}.Variables()
	if err != nil || variables[contexts.EnvEndpoints] == "" {
		return err
	}

	configured := strings.Split(variables[contexts.EnvEndpoints], ",")
	updated := followMembers(configured, memberURLs(former), memberURLs(current))
	if slices.Equal(updated, configured) {
		return nil
	}

	settings := systemd.WithVariables(string(text), map[string]string{contexts.EnvEndpoints: strings.Join(updated, ",")})
	return bundle.WriteFile(path, []byte(settings), 0o600, bundle.NoGroup)
}

// followMembers returns endpoints without the members that have left, and with the current ones. It keeps any other
// endpoint, and changes nothing if none is a member's, because the jobs must then go through a proxy.
func followMembers(endpoints, former, current []string) []string {
	isMember := func(url string) bool { return slices.Contains(former, url) || slices.Contains(current, url) }
	if len(current) == 0 || !slices.ContainsFunc(endpoints, isMember) {
		return endpoints
	}

	hasLeft := func(url string) bool { return slices.Contains(former, url) && !slices.Contains(current, url) }
	updated := slices.DeleteFunc(slices.Clone(endpoints), hasLeft)
	for _, url := range current {
		if !slices.Contains(updated, url) {
			updated = append(updated, url)
		}
	}
	return updated
}

func memberURLs(m bundle.Manifest) (urls []string) {
	entries, _ := memberlist.Entries([]byte(m.List)) // An earlier release's manifest has no list.
	for _, e := range entries {
		urls = append(urls, bundle.Member{HTTPAddr: e.HTTPAddr, Plain: m.Member.Plain}.URL())
	}
	return urls
}
