package daemon

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// merge sends the lines to /ingest?merge, and returns the refused ones as "line code". As a client would, it sends them again if
// the stream breaks.
func (s shelf) merge(lines ...string) (refused []string) {
	s.Helper()
	var text string
	for range 5 {
		_, text = s.send("POST", "/ingest", "merge=true", strings.Join(lines, "\n"), "")
		if !strings.Contains(text, `"done":true`) {
			continue
		}
		for line := range strings.Lines(text) {
			var ack api.Ack
			if json.Unmarshal([]byte(line), &ack) == nil {
				for _, r := range ack.Refused {
					refused = append(refused, fmt.Sprint(r.Line, " ", r.Code))
				}
			}
		}
		return refused
	}
	s.Errorf("the merge did not complete: %s", text)
	return nil
}

func patchLine(id, members string) string {
	return fmt.Sprintf(`{"kind":"item",HERE,"id":%q,%s}`, id, members)
}

func mergesItems(s shelf) {
	long := strings.Repeat("x", 40<<10)
	s.ok("POST", "/items", "", `[{HERE,"id":"m1","title":"Mug","old":1,"box":{"w":1}},{HERE,"id":"m2","a":"`+long+`"},{HERE,"id":"m3","year":1}]`, nil)
	refused := s.merge(
		patchLine("m3", `"year":"soon"`), patchLine("m1", `"price":1,"old":null,"box":{"h":2}`), patchLine("m2", `"b":"`+long+`"`),
		patchLine("m1", `"price":2`), patchLine("m0", `"price":3,"old":null`),
	)
	for _, line := range []string{`{"kind":"delete",HERE,"item":"m1"}`, patchLine("m1", `"key":"k","price":4`)} {
		s.refuses("POST", "/ingest", "merge=true", line, "", api.CodeBadRequest)
	}
	if want := []string{"1 attribute_mismatch", "3 too_large"}; !slices.Equal(refused, want) {
		s.Errorf("the refused lines are %q, want %q", refused, want)
	}
	for id, want := range map[string]string{
		"m0": `{"price":3}`, "m1": `{"box":{"h":2,"w":1},"price":2,"title":"Mug"}`, "m2": `{"a":"` + long + `"}`, "m3": `{"year":1}`,
	} {
		if got := s.attrs(id); got != want {
			s.Errorf("item %s is %.80s, want %.80s", id, got, want)
		}
	}

	// Short patches of large items need several writes, and more than a page of the list.
	var patches []string
	for batch := range 6 {
		var items []string
		for i := range 20 {
			id := fmt.Sprintf("big%d-%d", i, batch)
			items, patches = append(items, fmt.Sprintf(`{HERE,"id":%q,"a":%q}`, id, long)), append(patches, patchLine(id, `"merged":true`))
		}
		s.ok("POST", "/items", "", "["+strings.Join(items, ",")+"]", nil)
	}
	refused = s.merge(patches...)
	if whole := s.walk("fields=merged&filter=merged:true,a:*", nil); len(whole) != len(patches) || refused != nil {
		s.Errorf("%d of %d items have both attributes; refused: %q", len(whole), len(patches), refused)
	}
}

func mergesAtomically(s shelf) {
	const writers, rounds = 4, 5
	ids := s.fill("r", 3)
	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			for round := range rounds {
				member := fmt.Sprintf(`"a%d-%d":1`, w, round)
				if w%2 == 0 {
					s.merge(patchLine(ids[0], member), patchLine(ids[1], member), patchLine(ids[2], member))
					continue
				}
				for _, id := range ids {
					s.ok("PATCH", "/items/"+id, "", "{"+member+"}", nil)
				}
			}
		})
	}
	group.Wait()
	for _, id := range ids {
		if attrs := s.attrs(id); strings.Count(attrs, `"a`) != writers*rounds {
			s.Errorf("item %s has lost some of %d attributes: %s", id, writers*rounds, attrs)
		}
	}
}
