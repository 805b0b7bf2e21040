//go:build soak

package compat

import (
	"net/http"
	"path/filepath"
)

// exportAndImport exports a collection, deletes it, and imports it again.
func (a *author) exportAndImport() {
	c := a.anyCollection()
	file := a.newName("export") + pick(a.Rand, ".ndjson", ".ndjson.gz")

	a.rememberSettings(c)
	a.addCommand(commandOf("export " + file + " --collection " + c.name))
	a.inviteUpgrade()
	a.addRequest(http.MethodDelete, "/collections/"+c.name, nil)
	a.addRepeatedCommand(commandOf("import export " + file + " --yes"))
	a.compareCopy(c, c.name)
}

// restoreCollection restores a collection in its place, and beside itself.
func (a *author) restoreCollection() {
	c := a.anyCollection()
	store := a.newName("store")
	restore := "backup restore " + store + " --collection " + c.name + " --yes -o json"

	a.rememberSettings(c)
	a.addCommand(commandOf("backup save " + store))
	a.inviteUpgrade()

	if a.chance(50) {
		a.addRequest(http.MethodDelete, "/collections/"+c.name, nil)
		a.addRepeatedCommand(commandOf(restore, "items", "refused", "sharded"))
		a.compareCopy(c, c.name)
		return
	}

	restored := &collection{name: a.newName("restored"), items: c.items[:len(c.items):len(c.items)]}
	a.collections = append(a.collections, restored)
	a.addRepeatedCommand(commandOf(restore+" --as "+restored.name, "items", "refused", "sharded"))
	a.compareCopy(restored, c.name)
}

// moveCluster continues the program in a new cluster with the data of the former one.
func (a *author) moveCluster() {
	for _, c := range a.collections {
		a.rememberSettings(c)
	}
	ways := []func(){a.moveByBackup, a.moveByExport, a.moveByCopy}
	ways[a.seed%uint64(len(ways))]()
	for _, c := range a.collections {
		a.compareCopy(c, c.name)
	}
}

func (a *author) moveByBackup() {
	store := a.newName("store")
	a.addRepeatedCommand(commandOf("backup save " + store))
	a.inviteUpgrade()
	a.add(step{text: "tidald dev --restore " + store, do: func(s *side) outcome {
		s.cluster.Stop()
		s.start("", "--restore", filepath.Join(s.home, store))
		return outcome{}
	}})
}

func (a *author) moveByExport() {
	file := a.newName("export") + ".ndjson.gz"
	a.addCommand(commandOf("export " + file))
	a.inviteUpgrade()
	a.add(step{text: "start an empty cluster", do: func(s *side) outcome {
		s.cluster.Stop()
		s.start("")
		return outcome{}
	}})
	a.addRepeatedCommand(commandOf("import export " + file + " --yes"))
}

func (a *author) moveByCopy() {
	from, to := a.newName("old"), a.newName("new")
	a.add(step{text: "tidalctl copy to an empty cluster, twice", do: func(s *side) outcome {
		former := s.cluster
		defer former.Stop()
		s.start("")
		s.writeFile("api.key", apiKey+"\n")

		var last reply
		for _, args := range [][]string{
			{"context", "add", from, former.Members[0].HTTP, "--token-file", "api.key"},
			{"context", "add", to, s.endpoint(), "--token-file", "api.key"},
			{"-c", from, "copy", "--to", to},
			{"-c", from, "copy", "--to", to},
			{"context", "remove", from},
			{"context", "remove", to},
		} {
			last = s.run(args...)
			if last.refusal != "" {
				break
			}
		}
		return last.outcome()
	}})
}

// compareCopy adds steps that show whether a copy has the items and the settings of its source.
func (a *author) compareCopy(c *collection, source string) {
	a.add(step{text: "GET /items of " + c.name, do: func(s *side) outcome { return s.items(c.name) }})
	a.compareSettings(c, source)
}

// items reads the attributes of all items of a collection.
func (s *side) items(name string) outcome {
	page := s.request(http.MethodGet, "/items?limit=1000&consistency=linearizable&collection="+name, nil)
	items, _ := page.body["items"].([]any)

	// As texts, the attributes cannot gain members.
	attributesByID := document{}
	for _, item := range items {
		attributesByID[valueAt(item, "id").(string)] = toJSON(valueAt(item, "attrs"))
	}
	return outcome{Refusal: page.refusal, Detail: page.detail, Fields: document{"count": len(items), "items": attributesByID}}
}
