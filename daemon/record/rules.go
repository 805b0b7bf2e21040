package record

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/rules"
)

// merchandisingRules reads {name: rule, …}.
func merchandisingRules(path string, f field) (entity.Rules, error) {
	named, err := within(path, f)
	if err != nil {
		return "", err
	}

	all := make(map[string]api.Rule, len(named))
	for _, n := range named {
		var rule api.Rule
		if err := Object(n.value, &rule); err != nil {
			p := api.ProblemOf(err)
			rulePath := path + "." + api.Shortened(n.name)
			if p.Field == "" {
				return "", p.At(rulePath)
			}
			return "", p.At(rulePath + "." + p.Field)
		}
		all[n.name] = rule
	}
	return rules.Encode(path, all)
}
