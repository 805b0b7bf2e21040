package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// A transfer carries a collection's analyzer version separately from its lines, because snapshot rows omit it.

// analysis returns the named collection's analyzer version, or 0 if the collection no longer exists.
func (c *Cluster) analysis(ctx context.Context, name string) (number int, err error) {
	err = c.retry(ctx, func() error {
		settings, err := readSettings(ctx, c.Client, name)
		if err == nil && settings != nil {
			number = settings.Analysis
		}
		return err
	})
	return number, err
}

// analyses returns the analyzer version of each selected collection.
func (s *Source) analyses(ctx context.Context) (map[string]int, error) {
	_, all, err := s.open(ctx)
	if err != nil {
		return nil, err
	}

	numbers := map[string]int{}
	for name := range all.schemas {
		if !s.selects(name) {
			continue
		}
		numbers[name], err = s.analysis(ctx, name)
		if err != nil {
			return nil, err
		}
	}
	return numbers, nil
}

// checkAnalysis calls warn if the named collection's analyzer version differs from wanted. It does nothing if
// wanted is 0.
func (c *Cluster) checkAnalysis(ctx context.Context, name string, wanted int, warn func(string)) error {
	if wanted == 0 {
		return nil
	}
	have, err := c.analysis(ctx, name)
	if err == nil && have != 0 && have != wanted {
		warn(fmt.Sprintf("the collection %q has analyzer version %d instead of %d, so search results may differ; once the upgrade of the "+
			"cluster is final, \"tidalctl collections set\" with --analysis %d corrects that", name, have, wanted, wanted))
	}
	return err
}

// analysisFor chooses the analyzer version for a target collection whose schema line specifies none. It
// returns 0 to keep the current version. Only an empty collection gets the input's version, so merges and
// later settings changes never alter it.
func (a *applier) analysisFor(ctx context.Context, name string) (int, error) {
	least, err := a.target.committed(ctx)
	if err != nil {
		return 0, err
	}
	filled, err := a.target.hasData(ctx, name, least)
	if err != nil || filled {
		return 0, err
	}

	number, isGuess, err := a.in.analysis(ctx, name)
	if isGuess {
		a.Warn(fmt.Sprintf("the export does not record the analyzer version of the collection %q; it gets version %d, with which the links and the "+
			"markup in its items are searched and exact titles do not come first; if it had version 3, run \"tidalctl collections set\" "+
			"with --analysis 3", name, number))
	}
	return number, err
}

// declare applies schema to the named collection in the target, and keeps the changes that were made there.
func (a *applier) declare(ctx context.Context, name string, schema api.Schema) (err error) {
	if schema.Analysis == 0 {
		schema.Analysis, err = a.analysisFor(ctx, name)
		if err != nil {
			return err
		}
	}

	collection := client.NewCollection[struct{}](a.target.Client, name)
	err = a.target.retry(ctx, func() error {
		current, err := readSettings(ctx, a.target.Client, name)
		if err != nil {
			return err
		}
		merged, err := a.withOwnSettings(ctx, schema, current)
		if err != nil {
			return err
		}

		unchanged := client.IfNoneMatch("*")
		if current != nil {
			unchanged = client.IfMatch(current.ETag())
		}
		_, err = collection.DeclareIf(ctx, a.accepted(merged), unchanged)

		// Merging again is safe even if this attempt has succeeded.
		_, isLost := errors.AsType[*client.LostError](err)
		if isLost || client.HasCode(err, api.CodePreconditionFailed) {
			return errBehind
		}
		return err
	})
	if err != nil {
		return err
	}
	return a.target.checkAnalysis(ctx, name, schema.Analysis, a.Warn)
}

// accepted returns as much of schema as the target supports, with the defaults spelled out.
func (a *applier) accepted(schema api.Schema) api.Schema {
	if a.syncs {
		return schema.Explicit()
	}
	return withoutSync(schema.Explicit())
}

// checkSupported returns a *ConflictError if s has settings for which withoutSync has no substitute, and the target does not
// use api.CapabilitySync.
func checkSupported(collection string, s api.Schema, syncs bool) error {
	var unsupported []string
	search := s.Explicit().Search
	if len(search.Rules) > 0 {
		unsupported = append(unsupported, "merchandising rules")
	}
	if len(search.SynonymGroups) > 0 {
		unsupported = append(unsupported, "synonym groups")
	}
	if syncs || len(unsupported) == 0 {
		return nil
	}

	return &ConflictError{string(api.CodeCapabilityMissing), fmt.Sprintf("the collection %q has %s, which the target cannot store while it runs 0.8.0 "+
		"or its upgrade is on hold; upgrade the target, finalize the upgrade, and rerun the command", collection, strings.Join(unsupported, " and "))}
}

// withoutSync returns the closest settings to s that a cluster accepts before it uses api.CapabilitySync. s must have search
// settings, and have passed checkSupported.
func withoutSync(s api.Schema) api.Schema {
	s.PlacedAs = ""
	s.Analysis = min(s.Analysis, text.Version4.Number())
	return withoutEmptyRules(s)
}

// withoutEmptyRules returns s, which must have search settings, for a collection that has no rules to remove. A member of 0.8.0
// would refuse the empty setting.
func withoutEmptyRules(s api.Schema) api.Schema {
	if search := *s.Search; len(search.Rules) == 0 {
		search.Rules = nil
		s.Search = &search
	}
	return s
}

// exportAnalyses determines the analyzer version of each collection in an export.
//
// Exports from earlier releases do not record it, and look the same for versions 2 and 3. Such a collection
// gets version 3, the latest in those releases, unless that would make some of an item's words unsearchable,
// in which case it gets version 2.
type exportAnalyses struct {
	stated     map[string]int
	settings   map[string]*api.SearchSettings // each collection's latest settings; nil means the defaults
	losesWords map[string]bool
}

func newExportAnalyses() *exportAnalyses {
	return &exportAnalyses{settings: map[string]*api.SearchSettings{}, losesWords: map[string]bool{}}
}

// add examines the next line.
func (x *exportAnalyses) add(l exportLine) {
	x.stated = l.header.Analyses
	isDecided := x.stated[l.Collection] != 0 || x.losesWords[l.Collection]
	switch {
	case isDecided:
	case l.Schema != nil:
		x.settings[l.Collection] = l.Schema.Search
	case l.Kind == api.KindItem:
		x.losesWords[l.Collection] = losesWords(x.settings[l.Collection], l.Attrs)
	}
}

// of implements Input.analysis.
func (x *exportAnalyses) of(_ context.Context, collection string) (number int, isGuess bool, _ error) {
	if x.losesWords[collection] {
		return text.Version2.Number(), true, nil
	}
	if x.stated == nil {
		return text.Version3.Number(), false, nil
	}
	return x.stated[collection], false, nil
}

// losesWords reports whether analyzer version 3 drops links or markup in attrs that version 2 indexes.
// settings may be nil.
func losesWords(settings *api.SearchSettings, attrs json.RawMessage) bool {
	settings = cmp.Or(settings, &api.SearchSettings{})
	isObject := len(attrs) > 0 && attrs[0] == '{'
	if settings.Links || !isObject { // The releases with that setting moved a collection to version 3 when it was set.
		return false
	}
	var compact bytes.Buffer // Collection.Texts requires compact JSON.
	if json.Compact(&compact, attrs) != nil {
		return false
	}

	c := entity.Collection{Schema: entity.Schema{Search: &entity.Search{}}}
	for name, weight := range settings.Fields {
		c.Search.Fields = append(c.Search.Fields, entity.SearchField{Name: name, Weight: weight})
	}
	textsWith := func(v text.Version) (all []string) {
		c.Analysis = v
		for s := range c.Texts(compact.Bytes()) {
			all = append(all, s)
		}
		return all
	}
	isKept := func(stored, visible string) bool { return visible == stored || visible == text.WithoutEntities(stored) }
	return !slices.EqualFunc(textsWith(text.Version2), textsWith(text.Version3), isKept)
}
