package data

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// cursorAfter returns a cursor of two parts that remembers so many items.
func cursorAfter(items int) cursor {
	var ids []string
	for i := range items {
		ids = append(ids, fmt.Sprint("item-", i))
	}
	return cursor{shown: query.Shown{Seed: 7}.With(ids), skips: []int{3, 20_000}, counts: []int{items / 3, items - items/3}}
}

func TestDecodeCursor_RefusesEveryDamage(t *testing.T) {
	t.Parallel()
	skipping := cursor{shown: query.Shown{Seed: 7}, skips: []int{3, 20_000}}
	bad := []string{cursor{shown: skipping.shown, skips: []int{3, maxPosition + 1}}.encode(), cursorAfter(api.MaxRemembered).encode()}
	for _, c := range []cursor{skipping, cursorAfter(20)} {
		text := c.encode()
		if got, err := decodeCursor(text, 7, 2); err != nil || !reflect.DeepEqual(got, c) {
			t.Fatalf("decoded %v, %v; want %v", got, err, c)
		}
		bad = append(bad, text+"A")
		for i := range text {
			bad = append(bad, text[:i], text[:i]+string(text[i]^1)+text[i+1:])
		}
	}

	for _, text := range bad {
		if _, err := decodeCursor(text, 7, 2); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Errorf("cursor %q: %v", text, err)
		}
	}
}

// Clients keep cursors across upgrades. The first is from version 0.3.0.
func TestDecodeCursor_ReadsStoredCursors(t *testing.T) {
	t.Parallel()
	if c, err := decodeCursor("AY0Mpg3gO3kGAriSKZ8", 0x8d0ca60de03b7906, 1); err != nil || !slices.Equal(c.skips, []int{2}) {
		t.Errorf("version 1: %v, %v", c, err)
	}

	c, err := decodeCursor("AwAAAAAAAAAHAgMBoJwBAvDv9hvWbAJiQllrOelaOO8", 7, 2)
	if err != nil || !c.shown.Has("item-0") || !c.shown.Has("item-2") || c.shown.Has("item-3") {
		t.Errorf("version 3: %v, %v; it is now written as %s", c, err, cursorAfter(3).encode())
	}
}

func TestCursor_FitsIntoAURL(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for items := 1; items < api.MaxRemembered; items++ {
		c := cursorAfter(items)
		text := c.encode()
		if got, err := decodeCursor(text, 7, 2); err != nil || !reflect.DeepEqual(got, c) || len(text) > 4000 {
			t.Fatalf("the cursor of %d items has %d characters, and is decoded with the error %v", items, len(text), err)
		}
	}
}

func FuzzDecodeCursor(f *testing.F) {
	f.Add(unseal(cursorAfter(5).encode()))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := decodeCursor(seal(slices.Clone(b)), 7, 2)
		if err != nil {
			return
		}
		if again, err := decodeCursor(c.encode(), 7, 2); err != nil || !reflect.DeepEqual(again, c) || !slices.IsSorted(c.shown.Hashes) {
			t.Errorf("%v became %v, %v", c, again, err)
		}
	})
}
