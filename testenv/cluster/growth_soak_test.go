//go:build soak && linux

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// Texts whose words are all distinct arrive as fast as a member takes them. It refuses them before its disk overflows, keeps those that
// it has acknowledged, and continues when they are deleted.
func TestSoak_IndexedTextsFillTheDisk(t *testing.T) {
	dir, _ := smallDisk(t)
	c := Start(t, Binary(t), Options{Dir: dir, Nodes: 1})
	m := c.Members[0]
	t.Cleanup(func() {
		if log, err := os.ReadFile(filepath.Join(dir, m.Name+".log")); err != nil || bytes.Contains(log, []byte("no space left")) {
			t.Errorf("the disk overflowed, or its log cannot be read: %v\n%s", err, log)
		}
	})
	const clients, batch = 4, 16
	var acked [clients][]string
	sent, refusals := 0, 0
	round := func() error {
		var errs [clients]error
		var all sync.WaitGroup
		for k := range clients {
			first := sent + k*batch
			all.Go(func() {
				var items []map[string]string
				for n := range batch {
					items = append(items, map[string]string{"id": itemID(first + n), "body": distinctWords(first + n)})
				}
				_, errs[k] = c.Do(http.MethodPost, m, "/items", items, nil)
				if errs[k] == nil {
					acked[k] = append(acked[k], items[0]["id"])
				}
			})
		}
		all.Wait()
		sent += clients * batch
		for k, err := range errs {
			if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == api.CodeDiskFull {
				refusals, errs[k] = refusals+1, nil
			}
		}
		return errors.Join(errs[:]...) // on a slow machine, writes time out now and then
	}
	for refusals < 10*clients { // the first ones end when the log is shortened
		c.Until("acknowledgements or refusals", round)
	}
	for _, ids := range acked {
		for _, id := range ids {
			c.Until("item "+id, func() error { return c.Get(m, "/items/"+id, &api.ItemAnswer{}) })
		}
	}
	// A stream ends if its deletions take space faster than it comes back. Repeating them does no harm.
	var lines strings.Builder
	for n := range sent {
		fmt.Fprintf(&lines, `{"kind":"delete","item":%q}`+"\n", itemID(n))
	}
	c.Until("the deletion of all items", func() error { return ingest(m, lines.String()) })
	c.Until("a write", func() error {
		_, err := c.Do(http.MethodPost, m, "/items", map[string]string{"id": "last", "body": distinctWords(0)}, nil)
		return err
	})
}

// distinctWords returns 30 kB of random words.
func distinctWords(seed int) string {
	random, text := rand.New(rand.NewPCG(uint64(seed), 0)), make([]byte, 30_000)
	for i := range text {
		text[i] = 'a' + byte(random.IntN(26))
		if i%8 == 7 {
			text[i] = ' '
		}
	}
	return string(text)
}
