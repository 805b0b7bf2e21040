package transfer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// tidalctl 0.8.0 stored no merge base. This file lets a run continue the transfers that it began.

// recoverBases stores a merge base for each collection that earlier runs have written without one. It returns the
// collections whose base cannot be recovered.
func (a *applier) recoverBases(ctx context.Context) (baseless map[string]bool, _ error) {
	baseless = map[string]bool{}
	for _, name := range a.in.Collections() {
		isMissing, err := a.lacksBase(ctx, name)
		if err != nil {
			return nil, err
		}
		if !isMissing {
			continue
		}

		sent, err := a.lastSentSettings(ctx, name)
		if err != nil {
			return nil, err
		}
		if sent == nil {
			baseless[name] = true
			continue
		}
		if err := a.saveBase(ctx, name, fingerprintsOf(*sent)); err != nil {
			return nil, err
		}
	}
	return baseless, nil
}

// lacksBase reports whether the target has received a collection's settings, but has no merge base for them.
func (a *applier) lacksBase(ctx context.Context, collection string) (bool, error) {
	current, err := a.target.settings(ctx, collection)
	if err != nil || current == nil {
		return false, err
	}

	base, err := a.loadBase(ctx, collection)
	if err != nil || len(base) > 0 {
		return false, err
	}
	return a.received(ctx, collection)
}

// lastSentSettings returns a collection's settings as of the stored cursor. It returns nil if the source has changed
// them since, or if the input is a file.
func (a *applier) lastSentSettings(ctx context.Context, collection string) (*api.Schema, error) {
	at, notOfCopy := parseCursor(a.at.Mark)
	if notOfCopy != nil || !at.begun(collection) {
		return nil, nil //nolint:nilerr // A file's cursor is a line number.
	}

	current, err := a.in.settings(ctx, collection)
	if err != nil || current == nil || !position.Passed(at.log, current.Version) {
		return nil, err
	}

	sent := schemaOf(current).Explicit()
	if at.filling(collection) {
		sent = relaxed(sent)
	}

	// 0.8.0 had neither of these, so the target has not removed them. They have yet to arrive.
	sent.Search.Rules = nil
	sent.Search.SynonymGroups = nil
	return &sent, nil
}

// mergeWithoutBase merges the settings of a collection in which either side may have caused any difference. The source
// wins, except where that could do harm, and a warning names every setting that differs.
func (a *applier) mergeWithoutBase(source api.Schema, current *api.CollectionAnswer, reweighs bool) api.Schema {
	target := schemaOf(current)
	source, kept := withStricterPrivacy(source, target)

	// Only a reweighing can change the weights of a collection that has signals.
	if current.InUse && !reweighs {
		var weights []string
		source, weights = withWeightsOf(source, target)
		kept = append(kept, weights...)
	}

	var m settingsMerge
	merged := m.merge(source, target)

	warn := func(outcome string, names []string) {
		const format = "an earlier release began this transfer, so it is unknown which side has changed the settings of %q; the target %s: %s"
		if len(names) > 0 {
			a.Warn(fmt.Sprintf(format, current.Name, outcome, someSettings(names)))
		}
	}
	warn("replaces these with the source's", m.replaced)
	warn("gains these", m.added)
	warn("keeps its own", slices.Concat(kept, m.kept))
	return merged
}

// withStricterPrivacy returns source with those of target's privacy settings that are stricter, and their names.
func withStricterPrivacy(source, target api.Schema) (_ api.Schema, kept []string) {
	s, t := source.Explicit(), target.Explicit()

	if *s.PersonalFeeds && !*t.PersonalFeeds {
		s.PersonalFeeds = t.PersonalFeeds
		kept = append(kept, "personal_feeds")
	}

	switch {
	case s.HistoryRetention == "": // An omitted retention keeps the present one.
		s.HistoryRetention = t.HistoryRetention
	case retentionOf(t) < retentionOf(s):
		s.HistoryRetention = t.HistoryRetention
		kept = append(kept, "history_retention")
	}

	if cmp.Or(t.LikeMinUsers, entity.DefaultLikeMinUsers) > cmp.Or(s.LikeMinUsers, entity.DefaultLikeMinUsers) {
		s.LikeMinUsers = t.LikeMinUsers
		kept = append(kept, "like_min_users")
	}

	if fields := commonFields(s.Search.Fields, t.Search.Fields); !maps.Equal(fields, s.Search.Fields) {
		s.Search.Fields = fields
		kept = append(kept, "search.fields")
	}
	return s, kept
}

// retentionOf returns how long a collection with the settings s keeps histories.
func retentionOf(s api.Schema) time.Duration {
	const implicitHalfLives = 8 // for a collection that predates the setting

	// A cluster has produced both durations, so they are valid.
	if s.HistoryRetention == "" {
		halfLife, _ := api.ParseDuration(s.HalfLife)
		return implicitHalfLives * halfLife
	}
	retention, _ := api.ParseDuration(s.HistoryRetention)
	return retention
}

// commonFields returns the source's search fields that the target searches too. An empty map means all attributes, so if
// the two have none in common, it returns the target's.
func commonFields(source, target map[string]int) map[string]int {
	if len(target) == 0 {
		return source
	}

	common := maps.Clone(source)
	maps.DeleteFunc(common, func(name string, _ int) bool { return target[name] == 0 })
	if len(common) == 0 {
		return target
	}
	return common
}

// withWeightsOf returns source with target's half-life and signal weights, and the names of those that differed.
func withWeightsOf(source, target api.Schema) (_ api.Schema, kept []string) {
	if source.HalfLife != target.HalfLife {
		source.HalfLife = target.HalfLife
		kept = append(kept, "half_life")
	}

	source.Signals = maps.Clone(source.Signals)
	for name, signal := range source.Signals {
		if own, inTarget := target.Signals[name]; inTarget && own.Weight != signal.Weight {
			source.Signals[name] = own
			kept = append(kept, "signals."+name)
		}
	}
	return source, kept
}
