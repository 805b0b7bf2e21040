package memberlist

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

const (
	head = "# Our cluster.\nreplication:   {ack: quorum}   # as agreed\n\n"
	tail = "\n# The keys.\nauth:\n    key_file: api.keys\n"
)

var added = Entry{Name: "123", GRPCAddr: "[fd00::1]:9600", HTTPAddr: "[fd00::1]:9500"}

func TestSet_ChangesOnlyTheList(t *testing.T) {
	for name, list := range map[string]string{
		"as init writes it": "members:\n  - {name: \"a\", grpc_addr: \"a:9600\", http_addr: \"a:9500\"} # the first\n",
		"in blocks":         "members:\n- name: a # the first\n  grpc_addr: a:9600\n  http_addr: a:9500\n  http_bind: :9500\n",
		"in one line":       "members: [{name: a, grpc_addr: 'a:9600', http_addr: 'a:9500'}] # the first\n",
	} {
		text := []byte(head + list + tail)
		longer := must(Set(text, added))
		if !bytes.HasPrefix(longer, []byte(head)) || !bytes.HasSuffix(longer, []byte(tail)) || bytes.Count(longer, []byte("#")) != 4 {
			t.Errorf("%s: the rest of the file has changed:\n%s", name, longer)
		}

		want := []Entry{{Name: "a", GRPCAddr: "a:9600", HTTPAddr: "a:9500"}, added}
		if got := must(Entries(longer)); !slices.Equal(got, want) || strings.Contains(list, "http_bind") != bytes.Contains(longer, []byte("http_bind")) {
			t.Errorf("%s: the list is %v:\n%s", name, got, longer)
		}

		shorter := must(Remove(longer, added.Name))
		if name == "as init writes it" && !bytes.Equal(shorter, text) {
			t.Errorf("the file is not as before:\n%s", shorter)
		}
		if !bytes.Equal(Rest(shorter), Rest(text)) || !slices.Equal(must(Entries(shorter)), want[:1]) {
			t.Errorf("%s: the values are not as before:\n%s", name, shorter)
		}
	}
}

func TestSet_TakesFilesAsPeopleSaveThem(t *testing.T) {
	const plain = "members:\n  - {name: a, grpc_addr: 'a:1', http_addr: 'a:2'}\nauth: {key_file: k}\n"
	var utf16 []byte
	for _, c := range "\ufeff" + plain {
		utf16 = append(utf16, byte(c), byte(c>>8))
	}

	for name, text := range map[string]string{
		"Windows":            "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"UTF-16":             string(utf16),
		"JSON":               `{"members": [{"name": "a", "grpc_addr": "a:1", "http_addr": "a:2"}], "auth": {"key_file": "k"}}`,
		"a document marker":  "---\n" + plain + "...\n",
		"indented":           "  " + strings.ReplaceAll(plain, "\n", "\n  "),
		"no final line feed": "auth: {key_file: k}\nmembers:\n  - {name: a, grpc_addr: 'a:1', http_addr: 'a:2'}",
	} {
		longer := must(Set([]byte(text), added))
		if entries := must(Entries(longer)); len(entries) != 2 || entries[1] != added || !bytes.Equal(Rest(longer), Rest([]byte(plain))) {
			t.Errorf("%s:\n%s", name, longer)
		}
		if strings.Contains(text, "\r\n") != bytes.Contains(longer, []byte("\r\n")) {
			t.Errorf("%s: the line endings have changed: %q", name, longer)
		}
	}
}

func TestSet_GivesAVoterNoShardsOfANonVoter(t *testing.T) {
	text := must(Set([]byte("members: [{name: a, non_voter: true, hold_shards: true}]"), Entry{Name: "a"}))
	if want := "members: [{name: a}]\n"; string(text) != want {
		t.Errorf("got %q, want %q", text, want)
	}
}

func FuzzSet(f *testing.F) {
	f.Add(head + "members:\n  - {name: a}\n" + tail)
	f.Add("members: &m [{name: a}]\nother: *m")
	f.Add("members:\n")
	f.Fuzz(func(t *testing.T, text string) {
		longer, err := Set([]byte(text), added)
		if err != nil {
			return
		}
		if got, _ := Find(longer, added.Name); got != added {
			t.Errorf("%q has become %q, which lacks the member", text, longer)
		}

		list, err := Cut(longer)
		if err != nil {
			t.Fatalf("the list of %q cannot be cut out: %v", longer, err)
		}
		if pasted, err := Paste([]byte(head+tail), list); err == nil && !slices.Equal(must(Entries(pasted)), must(Entries(longer))) {
			t.Errorf("the list of %q is pasted as %q", longer, pasted)
		}
	})
}
