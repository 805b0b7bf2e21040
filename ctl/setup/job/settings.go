package job

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
	"github.com/tidaldb/tidal/ctl/setup/settingsfile"
	"github.com/tidaldb/tidal/daemon/config"
)

// Setting is a key such as shards.copies with its new value in YAML. An empty value gives the setting its default.
type Setting struct{ Key, Value string }

// SettingError says why the members would refuse a setting.
type SettingError struct{ Err error }

func (e *SettingError) Error() string { return e.Err.Error() }

// Configure changes settings. It returns a function that takes the change back, after which Deliver has to be called again;
// nil: the directory had these values already.
// hasCertificate says whether this tidalctl shows a client certificate.
func (j *Job) Configure(settings []Setting, hasCertificate bool) (undo func(), _ error) {
	// A restart is safe only while all members run.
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

	draft, err := j.Dir.Draft(bundle.Settings)
	if err != nil {
		return nil, err
	}
	if err := j.Dir.Edit(bundle.Settings, apply); err != nil {
		return nil, err
	}
	if err := j.Dir.Check(time.Now()); err != nil {
		return nil, &SettingError{err}
	}

	j.changed = true
	return func() {
		j.Dir.Put(bundle.Settings, former)
		j.Dir.PutOwn(bundle.Settings, draft)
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

// checkRolling refuses a change after which a restarted member could not work with the others, or with this tidalctl.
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

// Overridden returns a sentence for each member whose files would give a setting another value than the directory does. inFiles has
// the settings that the members have reported, by their names.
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

	// The addresses of a member are in the list of members, and a key in capitals is a variable.
	return slices.DeleteFunc(slices.Sorted(maps.Keys(defaults.Settings())), func(key string) bool {
		return key == "grpc_addr" || key == "http_addr" || key != strings.ToLower(key)
	})
}

// IsSetting reports whether a key is that of a setting, of a block of settings, or of an entry of a setting.
func IsSetting(key string) bool {
	return slices.ContainsFunc(SettingKeys(), Setting{Key: key}.Concerns)
}

// Concerns reports whether s changes the setting with a key, or a part of it.
func (s Setting) Concerns(key string) bool {
	return strings.HasPrefix(key+".", s.Key+".") || strings.HasPrefix(s.Key+".", key+".")
}
