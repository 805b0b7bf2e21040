package openapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/schema"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// rule adds constraints that a Go type cannot express to a field's schema.
type rule func(*schema.Schema)

func decimal(n float64) json.Number { return json.Number(strconv.FormatFloat(n, 'f', -1, 64)) }

func between(least, most float64) rule {
	return func(s *schema.Schema) { s.Minimum, s.Maximum = decimal(least), decimal(most) }
}

func words(all ...string) rule { return func(s *schema.Schema) { s.Enum = all } }

func elements(least, most float64) rule {
	return func(s *schema.Schema) {
		s.Type, s.MinItems, s.MaxItems = schema.Types{"array"}, decimal(least), decimal(most)
	}
}

// anyOf is the rule for a field that holds one of the named schemas.
func anyOf(names ...string) rule {
	return func(s *schema.Schema) {
		for _, name := range names {
			s.AnyOf = append(s.AnyOf, &schema.Schema{Ref: "#/components/schemas/" + name})
		}
	}
}

// values applies r to the values of a map.
func values(r rule) rule { return func(s *schema.Schema) { r(s.Values.(*schema.Schema)) } }

// name is the rule for ids. JSON Schema counts characters while members count bytes, so the limit is only
// exact for ASCII ids.
func name(s *schema.Schema) { s.MinLength, s.MaxLength = "1", decimal(api.MaxIDBytes) }

// id is like name, for a field that also accepts an integer.
func id(s *schema.Schema) {
	name(s)
	s.Type = schema.Types{"string", "integer"}
}

func timestamp(s *schema.Schema) { s.Type = schema.Types{"string", "number"} }

// rules returns the fields' limits and enumerations, keyed by "Schema.field". TestOpenAPI_BodiesAreAccepted
// in package httpd checks each of them against a member.
func rules() map[string]rule {
	return map[string]rule{
		"Item.id": id,

		"Signal.item": id, "Signal.signal": name, "Signal.user": id, "Signal.collection": name, "Signal.key": id,
		"Signal.weight": between(api.MinWeight, api.MaxWeight),
		"Signal.ts":     timestamp,

		"Embedding.item": id, "Embedding.collection": name, "Embedding.key": id,
		"Embedding.vector": elements(1, api.MaxDimension),

		"HardNeg.user": id, "HardNeg.item": id, "HardNeg.collection": name, "HardNeg.key": id,
		"HardNeg.op": words(api.OpHide, api.OpUnhide),

		"Schema.attributes":         values(words("string", "number", "bool", "strings")),
		"Schema.dimension":          between(1, api.MaxDimension),
		"Schema.panel_entries":      between(10_000, 100_000_000),
		"Schema.like_min_users":     between(1, 100),
		"Schema.new_item_score":     between(0, api.MaxWeight),
		"SignalType.weight":         between(0, api.MaxWeight),
		"SignalType.means":          words("seen", "dislike"),
		"Schema.analysis":           between(1, float64(text.Latest.Number())),
		"SearchSettings.fields":     values(between(1, 100)),
		"SearchSettings.language":   words(text.Languages()...),
		"SearchSettings.popularity": between(0, 10),

		"SearchRequest.vector":      elements(0, api.MaxDimension),
		"SearchRequest.limit":       between(0, api.MaxFeedLimit),
		"SearchRequest.offset":      between(0, api.MaxOffset),
		"SearchRequest.facets":      elements(0, api.MaxFacets),
		"SearchRequest.bounds":      elements(0, api.MaxFacets),
		"SearchRequest.facet_limit": between(0, api.MaxFacetLimit),
		"SearchRequest.facet_count": words(api.CountItems, api.CountGroups),
		"SearchRequest.rules":       words(api.RulesOn, api.RulesOff),
		"SearchRequest.depth":       between(0, api.MaxDepth),
		"SearchRequest.match":       words(api.MatchAny, api.MatchBest, api.MatchAll),
		"SearchRequest.highlight":   elements(0, api.MaxHighlighted),
		"SearchRequest.snippet":     elements(0, api.MaxHighlighted),
		"SearchRequest.fields":      elements(0, api.MaxFields),
		"SearchRequest.exclude":     elements(0, api.MaxExclude),
		"SearchRequest.require":     words(api.RequireComplete),
		"SearchRequest.consistency": words(api.ConsistencyLocal, api.ConsistencyLinearizable),
		"SearchRequest.order":       words(api.OrderNew, api.OrderTrending, api.OrderPersonal, api.OrderNear),

		"Rule.match":     words(api.RuleExact, api.RuleContains),
		"Rule.from":      timestamp,
		"Rule.until":     timestamp,
		"RulePreview.at": timestamp,
		"Pin.id":         id,
		"Pin.position":   between(1, api.MaxPinPosition),

		"MultiRequest.requests": elements(0, api.MaxMultiRequests),
		"MultiRead.route":       words(api.RouteSearch, api.RouteFeed),
		"MultiRead.params":      anyOf("SearchRequest", "RankRequest"),
		"MultiResponse.body":    anyOf("SearchAnswer", "FeedAnswer", "Problem"),

		"DeletionRequest.ids": elements(1, api.MaxDeleted),

		"FeedRequest.mode":      words(api.ModeThroughput, api.ModeLowLatency),
		"PublishedEvent.health": words("ok", "degraded", "critical", "unknown"),

		"MemberRequest.timeout_ms":       between(100, 600_000),
		"PromoteRequest.timeout_ms":      between(100, 60_000),
		"VerifyRequest.timeout_ms":       between(100, 60_000),
		"ReseedRequest.stall_timeout_ms": between(1000, 3_600_000),
	}
}

// optional lists the fields that are always present in responses but optional in requests.
func optional() []string { return []string{"Schema.half_life", "Schema.signals", "SignalType.weight"} }

// applyRules adds the constraints from rules and optional to the schemas in all, which is keyed by name. It
// returns an error if a rule refers to an unknown field.
func applyRules(all map[string]*schema.Schema) error {
	for key, apply := range rules() {
		field := fieldOf(all, key)
		if field == nil {
			return fmt.Errorf("%s has a rule, but is not a field", key)
		}
		apply(field)
	}
	for _, key := range optional() {
		owner, field, _ := strings.Cut(key, ".")
		all[owner].Required = slices.DeleteFunc(all[owner].Required, func(name string) bool { return name == field })
	}
	fieldOf(all, "Schema.signals").Type = schema.Types{"object"}
	// In these bodies, null is the same as omitting a field. An enumeration would have to list null, and code
	// generators would turn it into a constant.
	for _, owner := range []string{"Item", "Signal", "Embedding", "HardNeg", "SearchRequest"} {
		for _, p := range *all[owner].Properties {
			if !slices.Contains(all[owner].Required, p.Name) && p.Schema.Enum == nil {
				p.Schema.Type = append(p.Schema.Type, "null")
			}
		}
	}
	return nil
}

func fieldOf(all map[string]*schema.Schema, key string) *schema.Schema {
	owner, field, _ := strings.Cut(key, ".")
	if s := all[owner]; s != nil {
		for _, p := range *s.Properties {
			if p.Name == field {
				return p.Schema
			}
		}
	}
	return nil
}
