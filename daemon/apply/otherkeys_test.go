package apply

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
)

// withNewSecret returns w as a client sends it that had sent it with the secret before.
func withNewSecret(w command.Write) command.Write {
	former := *w.Key
	w.Key = &command.Key{Hash: command.HashKey("new", string(former.Hash[:])), Body: former.Body}
	w.OtherKeys = []command.OtherKey{{Of: w.Key.Hash, Key: former}}
	return w
}

func TestOtherKeys_ShowARepetition(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.send(stamp, command.Write{Records: []command.Record{declaration("films")}})

	w := keyedViews("a", "films")
	g.send(stamp, w)
	out := g.send(stamp, withNewSecret(w))
	if views := g.viewsOf("films", "a"); views != 1 || out.First.Index == 0 {
		t.Errorf("the view counts %d times, and its repetition gives %+v", views, out)
	}
}

// Earlier releases accept such a request, because they keep the keys of each secret apart.
func TestOtherKeys_DoNotRefuseADifferentRequest(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.send(stamp, command.Write{Records: []command.Record{declaration("films")}})

	first, second := keyedViews("a", "films"), keyedViews("b", "films")
	second.Key.Hash = first.Key.Hash
	g.send(stamp, first)
	for range 2 {
		if out := g.send(stamp, withNewSecret(second)); out.Denied != nil || g.viewsOf("films", "b") != 1 {
			t.Fatalf("another request with the key counts %d times, and gives %+v", g.viewsOf("films", "b"), out)
		}
	}

	if out := g.send(stamp, withNewSecret(first)); out.Denied != nil || g.viewsOf("films", "a") != 1 {
		t.Errorf("the first request counts %d times, and its repetition gives %+v", g.viewsOf("films", "a"), out)
	}
}

func TestOtherKeys_CatchUpACollectionOnce(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.send(stamp, command.Write{Records: []command.Record{declaration("films"), declaration("books")}})

	w := keyedViews("a", "films", "books")
	g.send(stamp, w)
	g.send(stamp, command.Write{Records: []command.Record{command.DeleteCollection{Name: "books"}}})
	g.send(stamp, command.Write{Records: []command.Record{declaration("books")}})

	for i, repetition := range []command.Write{withNewSecret(w), w, withNewSecret(w)} {
		g.send(stamp, repetition)
		if films, books := g.viewsOf("films", "a"), g.viewsOf("books", "a"); films != 1 || books != 1 {
			t.Fatalf("after repetition %d, films has %d views, and books %d", i, films, books)
		}
	}
}
