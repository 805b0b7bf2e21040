package data

import (
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// steeringFlags holds the boosting, geo search and merchandising flags shared by search and recommend.
type steeringFlags struct {
	boosts              []string
	near, within, place string
	rules               string
}

func (s *steeringFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringArrayVar(&s.boosts, "boost", nil, "multiply the score of items that match a filter, such as 'in_stock:true^2'; may be repeated")
	flags.StringVar(&s.near, "near", "", "print the distance of each item from this latitude and longitude, such as 52.52,13.40")
	flags.StringVar(&s.within, "within", "", "only items within this radius of --near, such as 500m, 25km or 10mi")
	flags.StringVar(&s.place, "place", "", "the location attribute, or the latitude and longitude attributes (default: detected by name)")
	flags.StringVar(&s.rules, "rules", "", "off ignores the collection's merchandising rules (default on)")
	kit.FlagWords(cmd, "rules", api.RulesOn, api.RulesOff)
}

// addTo adds the parameters for the flags that are set.
func (s *steeringFlags) addTo(query url.Values) {
	for _, boost := range s.boosts {
		query.Add("boost", boost)
	}
	for name, value := range map[string]string{"near": s.near, "within": s.within, "place": s.place, "rules": s.rules} {
		if value != "" {
			query.Set(name, value)
		}
	}
}

// distanceText formats a distance for display. metres is nil if the item has no location.
func distanceText(metres *float64) string {
	switch {
	case metres == nil:
		return "-"
	case *metres < 999.5:
		return fmt.Sprintf("%.0f m", *metres)
	}
	return fmt.Sprintf("%.1f km", *metres/1000)
}

// factorTexts describes the multipliers applied to a score. boost may be nil, and personal may be 0.
func factorTexts(boost *api.BoostExplanation, personal float64) (texts []string) {
	if boost != nil && boost.Factor != 1 {
		texts = append(texts, fmt.Sprintf("boost ×%.3g", boost.Factor))
	}
	if personal != 0 && personal != 1 {
		texts = append(texts, fmt.Sprintf("personal ×%.3g", personal))
	}
	return texts
}
