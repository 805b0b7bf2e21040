package auth

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/former"
)

func TestOtherSecrets_FollowARotation(t *testing.T) {
	t.Parallel()
	const prefix = "0123456789abcdef"

	// A file is written as NAME=SECRET, as a bare SECRET, or as FORMER>SUCCESSOR for a line of that moment, and want as SECRET:OTHER,OTHER.
	type step struct {
		after time.Duration
		file  string
		want  string
	}
	for name, steps := range map[string][]step{
		"finished": {
			{file: "shop=a blog=x", want: "a: x:"},
			{file: "shop=a shop+next=b blog=x", want: "a:b b:a x: unknown:"},
			{file: "shop+old=a shop=b blog=x", want: "a:b b:a"},
			{file: "shop=b blog=x", want: "b:a a: x:"},
			{after: 47 * time.Hour, file: "shop=b blog=y", want: "b:a y:x"},
			{after: 2 * time.Hour, file: "shop=b blog=y", want: "b: y:x"},
		},
		"abandoned": {{file: "shop=a shop+next=b"}, {file: "shop=a", want: "a:b"}},
		"put back":  {{file: "shop=a"}, {file: "shop=b"}, {file: "shop=a", want: "a:b"}},
		"deleted":   {{file: "shop=a blog=x"}, {file: "shop=b blog=x"}, {file: "blog=x"}, {file: "shop=c blog=x", want: "c:"}},
		"given to another key": {
			{file: "shop=a blog=x"}, {file: "shop=b blog=x"}, {file: "shop=b blog=a", want: "b: a:x"},
		},
		"without names":        {{file: "a b shop=c shop+next=d", want: "a: b:"}, {file: "b e shop=d", want: "b: e:"}},
		"restarted":            {{file: "a>b shop=b blog=x", want: "b:a x: a:"}},
		"restarted, two steps": {{file: "b>c a>b shop=c shop+next=d", want: "c:d,b,a d:c,b,a"}},
		"restarted, no names":  {{file: "a>b b c", want: "b:a c:"}},
		"restarted, reissued":  {{file: "a>b shop=c", want: "c:"}},
		"there and back":       {{file: "a>b b>a shop=a", want: "a:b"}},
		"seen and in the file": {{file: "shop=a"}, {file: "a>b shop=b", want: "b:a"}, {after: 49 * time.Hour, want: "b:"}},
		"then without a line":  {{file: "a>b shop=b"}, {file: "a>b shop=c", want: "c:b,a"}},
		"a deleted line":       {{file: "a>b shop=b", want: "b:a"}, {file: "shop=b", want: "b:"}},
		"many times": {
			{file: "shop=a"}, {file: "shop=b"}, {file: "shop=c"}, {file: "shop=d"}, {file: "shop=e"}, {file: "shop=f"},
			{file: "shop=g"}, {file: "shop=h"}, {file: "shop=i"}, {file: "shop=j", want: "j:i,h,g,f,e,d,c,b"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "keys")
			r, _, _ := watching()
			var keys *KeySet

			for _, s := range steps {
				<-time.After(s.after)
				var text strings.Builder
				for line := range strings.FieldsSeq(s.file) {
					if key, secret, named := strings.Cut(line, "="); named {
						fmt.Fprintln(&text, key, "write", prefix+secret)
					} else if replaced, successor, isFormer := strings.Cut(line, ">"); isFormer {
						fmt.Fprintln(&text, former.Seal(prefix+replaced, prefix+successor, time.Now()).Line())
					} else {
						fmt.Fprintln(&text, prefix+line)
					}
				}
				if s.file != "" {
					put(t, path, text.String())
				}

				if keys == nil {
					var err error
					keys, err = r.Keys(path, "")
					if err != nil {
						t.Fatal(err)
					}
				}
				r.Check()

				for want := range strings.FieldsSeq(s.want) {
					secret, _, _ := strings.Cut(want, ":")
					others := strings.ReplaceAll(strings.Join(keys.OtherSecrets(prefix+secret), ","), prefix, "")
					if got := secret + ":" + others; got != want {
						t.Errorf("%s, with the file %q: got %s, want %s", name, s.file, got, want)
					}
				}
				for _, others := range keys.now.Load().others {
					if slices.ContainsFunc(others.former, func(f formerSecret) bool { return allows(keys, f.secret) }) {
						t.Errorf("%s, with the file %q: a replaced secret is accepted", name, s.file)
					}
				}
			}
		})
	}
}

func TestLoadKeys_DoubtsAFormerSecretWithoutEffect(t *testing.T) {
	t.Parallel()
	line := func(successor string, age time.Duration) string {
		return former.Seal(secretB, successor, time.Now().Add(-age)).Line()
	}
	good := line(secretA, 0)

	for text, want := range map[string]string{
		good:                          "",
		line("revoked", 49*time.Hour): "",
		line("revoked", 0):            "line 2: the former secret has no effect",
		good[:len(good)-4]:            "line 2: the former secret has no effect",
		"# no line feed" + good:       "line 2: the line has no effect",
		strings.Repeat(good+"\n", former.MaxPerKey+1): "line 10: the key has more than 8 former secrets",
		"#former-secret " + secretB:                   "line 2: the line has no effect; expected #former-secret until=TIME TEXT",
	} {
		path := filepath.Join(t.TempDir(), "keys")
		put(t, path, "shop write "+secretA+"\r\n"+text+"\r\n")
		keys, err := LoadKeys(path, "")
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}

		got := strings.Join(keys.Doubts(), "\n")
		if !strings.HasPrefix(got, want) || want == "" && got != "" || strings.Contains(got, secretB) {
			t.Errorf("%s: got the doubt %q, want %q", text, got, want)
		}
		if _, accepted := keys.Find(secretB); accepted {
			t.Errorf("%s: the former secret is accepted", text)
		}
	}
}
