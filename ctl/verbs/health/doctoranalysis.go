package health

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// doctor samples sampledItems items from each of up to sampledCollections collections.
const sampledItems, sampledCollections = 50, 20

// analysisAdvice describes a collection that would benefit from the latest analyzer version. It is advice
// rather than a finding, because staying on an older version is a valid choice.
type analysisAdvice struct {
	Collection string `json:"collection"`
	Analysis   int    `json:"analysis"`
	Gains
	Command string `json:"command"`
}

// adviseOnAnalyses samples the collections that use an older analyzer version, provided that the cluster
// supports the latest one. It skips any that it cannot read in time or with the caller's API key.
func adviseOnAnalyses(ctx context.Context, f *kit.Factory, c *client.Client, s *api.Status) (all []analysisAdvice) {
	if s.Leader == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, kit.OldAnalysisTimeout)
	defer cancel()
	names := kit.CollectionsWithOldAnalysis(ctx, c)
	if len(names) == 0 || !supportsLatestAnalysis(ctx, c) {
		return nil
	}

	for _, name := range names[:min(len(names), sampledCollections)] {
		advice, err := adviseOnAnalysis(ctx, c, name)
		if err == nil && advice.Any() {
			advice.Command = f.Commands(advice.Command)
			all = append(all, advice)
		}
	}
	return all
}

func supportsLatestAnalysis(ctx context.Context, c *client.Client) bool {
	best, err := c.UpgradeStatus(ctx)
	return err == nil && best.Upgrade != nil && slices.Contains(best.Upgrade.Active, ident.CapSync.String())
}

func adviseOnAnalysis(ctx context.Context, c *client.Client, name string) (analysisAdvice, error) {
	settings, _, err := c.Collection(ctx, name)
	if err != nil {
		return analysisAdvice{}, err
	}
	page, _, err := c.Search(ctx, url.Values{"collection": {name}, "limit": {strconv.Itoa(sampledItems)}})
	if err != nil {
		return analysisAdvice{}, err
	}

	var items []json.RawMessage
	for _, r := range page.Results {
		items = append(items, r.Attrs)
	}
	return analysisAdvice{
		Collection: name, Analysis: settings.Analysis, Gains: compareAnalyses(settings, items),
		Command: fmt.Sprintf("tidalctl collections set %s --analysis %d", words.Quote(name), kit.LatestAnalysis),
	}, nil
}

// note formats the advice for display.
func (a analysisAdvice) note() string {
	var gains []string
	add := func(items int, what string) {
		if items > 0 {
			gains = append(gains, fmt.Sprintf("%s in %d", what, items))
		}
	}
	add(a.HiddenWords, "find previously unsearchable words")
	add(a.Times, "ignore timestamps")
	add(a.Compounds, "match split names and numbers")

	return fmt.Sprintf("advice: in a sample of %d items from the collection %s, analyzer version %d would %s. To upgrade it: %s",
		a.Sampled, words.Quote(a.Collection), kit.LatestAnalysis, strings.Join(gains, "; "), a.Command)
}
