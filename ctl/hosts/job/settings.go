package job

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/settingsfile"
	"github.com/tidaldb/tidal/daemon/config"
)

// Setting is a key, such as shards.copies, and its new value in YAML. An empty value restores the default.
type Setting struct{ Key, Value string }

// SettingError reports why the members would reject a setting.
type SettingError struct{ Err error }

func (e *SettingError) Error() string { return e.Err.Error() }

// Configure applies settings to the directory. hasCertificate indicates whether this tidalctl presents a
// client certificate.
//
// The returned function reverts the change, after which Deliver must be called again. It is nil if the
// directory already had these values.
func (j *Job) Configure(settings []Setting, hasCertificate bool) (undo func(), _ error) {
	// A rolling restart is only safe if every member is up.
	j.needsAll = true

	apply := func(text []byte) ([]byte, error) { return applySettings(text, settings) }
	former := j.Dir.Written(bundle.Settings)
	next, err := apply(former)
	if err != nil {
		return nil, &SettingError{err}
	}
	if err := checkRolling(former, next, hasCertificate); err != nil {
		return nil, err
	}
	if bytes.Equal(memberlist.Rest(former), memberlist.Rest(next)) {
		return nil, nil
	}

	draft, err := j.Tx.Draft(bundle.Settings)
	if err != nil {
		return nil, err
	}
	if err := j.Tx.Edit(bundle.Settings, apply); err != nil {
		return nil, err
	}
	if err := j.Dir.Check(time.Now()); err != nil {
		return nil, &SettingError{err}
	}

	j.changed = true
	return func() {
		j.Tx.Put(bundle.Settings, former)
		j.Tx.PutOwn(bundle.Settings, draft)
		j.changed = true
	}, nil
}

func applySettings(text []byte, settings []Setting) (_ []byte, err error) {
	for _, s := range settings {
		if s.Value == "" {
			text, err = settingsfile.Unset(text, s.Key)
		} else {
			text, err = settingsfile.Set(text, s.Key, s.Value)
		}
		if err != nil {
			return nil, err
		}
	}
	return text, nil
}

// checkRolling rejects a settings change that cannot be applied by a rolling restart, because a restarted
// member would be cut off from its peers or from this tidalctl.
func checkRolling(former, next []byte, hasCertificate bool) error {
	if !maps.Equal(bundle.LayoutOf(former), bundle.LayoutOf(next)) {
		return &RefusedError{CodeNotRolling, "this changes the members' key or certificate files, so a restarted member may be unable to connect to the others; " +
			"edit " + bundle.Settings + " in the cluster directory, run tidalctl bundle write and tidalctl hosts sync, and restart all members together"}
	}
	if bundle.RequiresClientCertificates(next) && !bundle.RequiresClientCertificates(former) && !hasCertificate {
		return &RefusedError{CodeNotRolling, "the members would refuse this tidalctl, because its context has no client certificate"}
	}
	return nil
}

// Overridden returns a warning for each member on which one of settings would differ from the directory's
// value. inFiles holds the settings that each member reported, by member name.
func (j *Job) Overridden(settings []Setting, inFiles map[string]map[string]string) (warnings []string) {
	for _, m := range j.Dir.Members {
		flags := config.Flags{Name: m.Name, AdvertiseHTTP: m.HTTPAddr, AdvertiseGRPC: m.GRPCAddr}
		parsed, err := config.Parse(bundle.Settings, j.Dir.Written(bundle.Settings), flags, noEnvironment)
		if err != nil {
			continue
		}

		// A default may depend on the machine, and a relative path on the directory.
		wanted := parsed.Settings()
		for _, s := range settings {
			has, reported := inFiles[m.Name][s.Key]
			if reported && s.Value != "" && !strings.HasSuffix(s.Key, "_file") && has != wanted[s.Key] {
				warnings = append(warnings, fmt.Sprintf("%s is %q on %s, because a variable, a flag or an edit on its host takes precedence", s.Key, has, m.Name))
			}
		}
	}
	return warnings
}

func noEnvironment(string) string { return "" }

// SettingKeys returns the keys of the settings that all members share, sorted.
func SettingKeys() []string {
	defaults, err := config.Parse("", nil, config.Flags{}, noEnvironment)
	if err != nil {
		return nil
	}

	// A member's addresses belong in the member list, and upper-case keys are environment variables.
	return slices.DeleteFunc(slices.Sorted(maps.Keys(defaults.Settings())), func(key string) bool {
		return key == "grpc_addr" || key == "http_addr" || key != strings.ToLower(key)
	})
}

// IsSetting reports whether key refers to a setting, a block of settings, or an entry within a setting.
func IsSetting(key string) bool {
	return slices.ContainsFunc(SettingKeys(), Setting{Key: key}.Concerns)
}

// Concerns reports whether s changes all or part of the setting key.
func (s Setting) Concerns(key string) bool {
	return strings.HasPrefix(key+".", s.Key+".") || strings.HasPrefix(s.Key+".", key+".")
}
