package auth

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOtherSecrets_FollowARotation(t *testing.T) {
	t.Parallel()
	const prefix = "0123456789abcdef-"

	// A file is written as NAME=SECRET, or as a bare SECRET, and want as SECRET:OTHER,OTHER.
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
		"without names": {{file: "a b shop=c shop+next=d", want: "a: b:"}, {file: "b e shop=d", want: "b: e:"}},
		"many times": {
			{file: "shop=a"}, {file: "shop=b"}, {file: "shop=c"}, {file: "shop=d"}, {file: "shop=e"}, {file: "shop=f", want: "f:e,d,c,b"},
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
					} else {
						fmt.Fprintln(&text, prefix+line)
					}
				}
				put(t, path, text.String())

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
				if slices.ContainsFunc(keys.now.Load().former, func(f formerSecret) bool { return allows(keys, f.secret) }) {
					t.Errorf("%s, with the file %q: a replaced secret is accepted", name, s.file)
				}
			}
		})
	}
}
