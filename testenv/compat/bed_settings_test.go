//go:build soak

package compat

import (
	"maps"
	"net/http"
	"slices"
)

// notSettings are the fields of a collection that describe its state. A program of the releases leaves them out of a PUT.
var notSettings = []string{"name", "id", "version", "in_use", "half_life_ms", "reset_index", "applied_index", "age_ms", "lag_events"}

// settings returns a collection without notSettings.
func (s *side) settings(name string) reply {
	r := s.request(http.MethodGet, "/collections/"+name+"?consistency=linearizable", nil)
	for _, field := range notSettings {
		delete(r.body, field)
	}
	return r
}

// rememberSettings adds a step that reads the settings of a collection for a later one.
func (a *author) rememberSettings(c *collection) {
	name := c.name
	a.add(step{text: "GET /collections/" + name, do: func(s *side) outcome {
		r := s.settings(name)
		s.remembered["settings of "+name] = r.body
		return r.outcome()
	}})
}

// compareSettings adds steps that show whether a collection still behaves as the one whose settings were remembered under a name.
func (a *author) compareSettings(c *collection, formerName string) {
	name := c.name
	a.add(step{text: "the settings of " + name + ", beside the former ones of " + formerName, do: func(s *side) outcome {
		r := s.settings(name)
		if r.refusal != "" {
			return r.outcome()
		}

		// This also covers the settings that the release does not show.
		changed := []string{}
		former := s.remembered["settings of "+formerName].(document)
		for _, field := range slices.Sorted(maps.Keys(former)) {
			if changedField("", former[field], r.body[field]) != "" {
				changed = append(changed, field)
			}
		}

		delete(r.body, "analysis") // A new collection gets the latest one.
		return outcome{Fields: document{"changed": changed, "settings": r.body}}
	}})

	inLink := a.newListing(c)
	inLink.query.Set("q", "kilnworks")
	a.addListing(inLink)
	for range 3 {
		a.searchIn(c)
	}
}

// writeSettingsBack sends what GET has returned, with one change or none.
func (a *author) writeSettingsBack() {
	c := a.anyCollection()
	name := c.name
	change := document{}
	if a.chance(70) {
		change = a.drawChange()
	}

	a.rememberSettings(c)
	a.inviteUpgrade()
	a.add(step{text: "PUT /collections/" + name + " with these settings and " + toJSON(change), do: func(s *side) outcome {
		return s.request(http.MethodPut, "/collections/"+name, merged(s.remembered["settings of "+name].(document), change)).outcome()
	}})
	a.compareSettings(c, name)
}

func (a *author) changeSetting() {
	c := a.anyCollection()
	change := a.drawChange()

	a.rememberSettings(c)
	if a.chance(50) {
		a.addRequest(http.MethodPatch, "/collections/"+c.name, change)
	} else {
		a.addCommand(command{args: []string{"collections", "set", c.name, "--settings", toJSON(change), "--yes"}})
	}
	a.compareSettings(c, c.name)
}

func (a *author) drawChange() document {
	fields := searchedFields()
	fields["title"] = 2 + a.IntN(8)
	return pick(a.Rand,
		document{"search": document{"fields": fields}},
		document{"search": document{"fields": fields}},
		document{"search": document{"language": pick(a.Rand, "english", "french", "none")}},
		document{"search": document{"popularity": a.IntN(3)}},
		document{"search": document{"synonyms": document{"lamp": []string{"lantern"}}}},
		document{"history_retention": "90d"})
}

// merged returns a copy of an object with a change, whose objects are merged with those that it has.
func merged(object, change document) document {
	result := document{}
	maps.Copy(result, object)
	for name, value := range change {
		if inner, isObject := value.(document); isObject {
			former, _ := result[name].(document)
			value = merged(former, inner)
		}
		result[name] = value
	}
	return result
}
