package command_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

// request is a write of signals as a client sends it. An empty key is none.
type request struct {
	key        string
	recordKeys []string
}

func (q request) encode(secret string, h *command.Hasher) []byte {
	var b command.Builder
	for i, key := range q.recordKeys {
		b.Signal(command.Signal{Item: fmt.Sprint(i), Type: "view"})
		if key != "" {
			b.KeyLast(h.Hash(secret, key))
		}
	}

	if q.key == "" {
		return h.AddOtherKeys(b.Bytes())
	}
	return h.AddOtherKeys(b.Keyed(h.Hash(secret, q.key)))
}

// keysOf returns the keys of a write and of its records, and the other keys of each.
func keysOf(write []byte) (own []command.Key, others [][]command.Key) {
	records := command.MakeRecords(write)
	if key, ok := records.WriteKey(); ok {
		own = append(own, key)
		others = append(others, records.OtherWriteKeys())
	}
	for records.Next() {
		if key, ok := records.Key(); ok {
			own = append(own, key)
			others = append(others, records.OtherKeys())
		}
	}
	return own, others
}

func TestHasher_GivesTheKeysOfTheSameRequestWithEachOtherSecret(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.SampledFrom([]string{"", "", "a", "b", "c", "d", "e"})
		q := request{key: key.Draw(t, "key"), recordKeys: rapid.SliceOfN(key, 0, 8).Draw(t, "keys of records")}
		secrets := []string{"old", "older", "next"}[:rapid.IntRange(0, 3).Draw(t, "other secrets")]

		write, plain := q.encode("own", command.NewHasher(secrets)), q.encode("own", nil)
		_, others := keysOf(write)
		for i, got := range others {
			if len(got) != len(secrets) {
				t.Fatalf("key %d has %d other keys, want %d", i, len(got), len(secrets))
			}
			for _, secret := range secrets {
				if want, _ := keysOf(q.encode(secret, nil)); !slices.Contains(got, want[i]) {
					t.Fatalf("key %d lacks its form with the secret %s", i, secret)
				}
			}
		}

		decoded, err := command.DecodeWrite(write)
		if err != nil {
			t.Fatal(err)
		}
		if needs := command.Inspect(write).Needs.Has(ident.CapSecrets); needs != (len(write) > len(plain)) {
			t.Fatalf("a write with the other keys %v needs the capability: %v", decoded.OtherKeys, needs)
		}
		decoded.OtherKeys = command.OtherKeys{}
		if !bytes.Equal(command.EncodeWrite(decoded), plain) {
			t.Fatal("the other secrets have changed the rest of the write")
		}
	})
}

func TestExceeds_DoesNotCountOtherKeys(t *testing.T) {
	t.Parallel()
	q := request{key: "a", recordKeys: []string{"b", "", "c"}}
	write, plain := q.encode("own", command.NewHasher([]string{"old"})), q.encode("own", nil)
	if command.Exceeds(write, len(plain)) || !command.Exceeds(write, len(plain)-1) {
		t.Errorf("a write of %d bytes does not count as the %d that it has without other keys", len(write), len(plain))
	}

	delivery := func(op []byte) []byte {
		return one(command.Outbox{Origin: ident.Incarnation{1}, First: 1, Ops: []command.Op{{Write: op}, {Write: op}}})
	}
	if limit := len(delivery(plain)); command.Exceeds(delivery(write), limit) || !command.Exceeds(delivery(write), limit-1) {
		t.Errorf("a delivery of %d bytes does not count as the %d that it has without other keys", len(delivery(write)), limit)
	}

	if !command.Exceeds(write[:len(write)-1], len(plain)) {
		t.Error("the bytes of a malformed write are excused")
	}
}

func TestOtherKeys_HaveOneEncoding(t *testing.T) {
	t.Parallel()
	a, b := strings.Repeat("a", 32), strings.Repeat("b", 32)
	for name, write := range map[string]string{
		"none":         "\x08\x00\x00\x00",
		"out of order": "\x08\x00\x02" + b + a + "\x00",
		"twice":        "\x08\x00\x02" + a + a + "\x00",
		"cut short":    "\x08\x02" + a + "\x00\x00",
	} {
		if _, malformed := errors.AsType[*command.MalformedError](command.CheckWrite([]byte(write))); !malformed {
			t.Errorf("%s: the write is not malformed", name)
		}
	}
}
