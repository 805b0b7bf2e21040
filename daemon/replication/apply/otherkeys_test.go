package apply

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

// withNewSecret returns w as a client sends it that had sent it with the secret before.
func withNewSecret(w command.Write) command.Write {
	former := *w.Key
	w.Key = &command.Key{Hash: command.HashKey("new", string(former.Hash[:])), Body: former.Body}
	w.OtherKeys.OfWrite = []command.Key{former}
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

// One collection is restored from a cluster that had got the request with the other secret.
func TestOtherKeys_SkipEachCollectionThatAnyReceiptCovers(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.send(stamp, command.Write{Records: []command.Record{declaration("films"), declaration("books")}})

	w := keyedViews("a", "films", "books")
	g.send(stamp, withNewSecret(w))
	g.send(stamp, command.Write{Records: []command.Record{command.DeleteCollection{Name: "books"}}})
	g.send(stamp, command.Write{Records: []command.Record{declaration("books"), w.Records[1], usedKey("books", w, stamp)}})

	g.send(stamp, withNewSecret(w))
	if films, books := g.viewsOf("films", "a"), g.viewsOf("books", "a"); films != 1 || books != 1 {
		t.Errorf("films has %d views, and books %d", films, books)
	}
}

func TestOtherKeys_HoldForTheFenceOfTheGoClient(t *testing.T) {
	t.Parallel()
	array := keyedViews("a", "films")
	fence := keyedViews("a", "no collection")
	fence.Records[0] = command.Signal{Collection: "no collection", Item: "fence", Type: "fence", Milli: 1000}

	for name, order := range map[string][2]command.Write{
		"the array first": {array, withNewSecret(fence)},
		"the fence first": {withNewSecret(fence), array},
	} {
		g := newCurrentGroup(t)
		g.send(stamp, command.Write{Records: []command.Record{declaration("films")}})

		g.send(stamp, order[0])
		if out := g.send(stamp, order[1]); out.Denied == nil || out.Denied.Code != command.CodeKeyMismatch {
			t.Errorf("%s: the second write gives %+v", name, out)
		}
		g.close()
	}
}

func TestOtherKeys_TellRecordsWithOneKeyApart(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()

	keyed := func(secret byte, item string) command.Record {
		return command.Keyed{Key: command.Key{Hash: [16]byte{secret}, Body: command.HashKey("", item)}, Record: view(item)}
	}
	g.send(stamp, command.Write{Records: []command.Record{keyed(1, "a")}})

	others := command.OtherKeys{OfRecords: []command.OtherHash{{Own: [16]byte{2}, Other: [16]byte{1}}}}
	g.send(stamp, command.Write{Records: []command.Record{keyed(2, "a"), keyed(2, "b")}, OtherKeys: others})
	if a, b := g.viewsOf("default", "a"), g.viewsOf("default", "b"); a != 1 || b != 1 {
		t.Errorf("the items have %d and %d views, want one each", a, b)
	}
}

func TestOtherKeys_LetAClientCorrectTheNameOfACollection(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.send(stamp, command.Write{Records: []command.Record{declaration("films")}})

	g.send(stamp, keyedViews("a", "flims"))
	if out := g.send(stamp, withNewSecret(keyedViews("a", "films"))); out.Denied != nil || g.viewsOf("films", "a") != 1 {
		t.Errorf("the corrected request gives %+v", out)
	}
}

// A member that accepts an event before a rotation has only the old secret, so its outbox has no other keys.
func TestOtherKeys_ShowThatAnOutboxRepeatsARetry(t *testing.T) {
	t.Parallel()
	ofWrite := keyedViews("a", "default")
	different := keyedViews("b", "default")
	different.Key.Hash = ofWrite.Key.Hash

	ofRecord := func(secret byte) command.Write {
		key := command.Key{Hash: [16]byte{secret}, Body: [16]byte{9}}
		return command.Write{Records: []command.Record{command.Keyed{Key: key, Record: view("a")}}}
	}
	retriedRecord := ofRecord(2)
	retriedRecord.OtherKeys.OfRecords = []command.OtherHash{{Own: [16]byte{2}, Other: [16]byte{1}}}

	for _, tc := range []struct {
		name          string
		features      ident.Capabilities
		queued, retry command.Write
		wantA, wantB  uint64
	}{
		{"the key of a write", ident.Supported, ofWrite, withNewSecret(ofWrite), 1, 0},
		{"the key of a record", ident.Supported, ofRecord(1), retriedRecord, 1, 0},
		{"a different request with the key", ident.Supported, different, withNewSecret(ofWrite), 1, 1},
		{"not while an older member may apply the log", ident.Required, ofWrite, withNewSecret(ofWrite), 2, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			g := newGroup(t)
			defer g.close()
			g.activate(t, tc.features)

			g.send(stamp, tc.retry)
			outbox := views(1, "", 0)
			outbox.ops = []command.Op{{Stamp: stamp - 100, Write: command.EncodeWrite(tc.queued)}}
			g.write(outbox.run(1, 1))

			if a, b := g.signals("a"), g.signals("b"); a != tc.wantA || b != tc.wantB {
				t.Errorf("the items have %d and %d views, want %d and %d", a, b, tc.wantA, tc.wantB)
			}
		})
	}
}
