package transfer

import "github.com/tidaldb/tidal/daemon/api"

// rulesOf returns the merchandising rules in s by name.
func rulesOf(s api.Schema) map[string]api.Rule {
	if s.Search == nil {
		return nil
	}
	return s.Search.Rules
}

// hasOwnRules reports whether target has a rule that source lacks. Such a rule counts as the target's
// data, which only a merge may replace. The others may have come from an earlier run that stopped before it had stored a cursor.
func hasOwnRules(target, source map[string]api.Rule) bool {
	for name := range target {
		if _, isShared := source[name]; !isShared {
			return true
		}
	}
	return false
}
