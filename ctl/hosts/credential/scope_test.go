package credential

import "testing"

func TestKeyFile_MergesNeverWidenAScope(t *testing.T) {
	const first, second = " 0123456789abcdef-1\n", " 0123456789abcdef-2\n"
	revocations := func(f, draft KeyFile) KeyFile { return f.WithRevocationsOf(draft, "") }
	withoutRolesOf := func(f, revoked KeyFile) KeyFile {
		line := revoked.lines()[0]
		return f.Without([]string{grantID(APIKey, line.secret, line.roles)})
	}

	for _, c := range []struct {
		name           string
		merge          func(KeyFile, KeyFile) KeyFile
		f, other, want KeyFile
	}{
		{"unlimited and limited", KeyFile.Intersect, "k read,write" + first, "k read:a" + first, "k read:a" + first},
		{"limited and unlimited", KeyFile.Intersect, "k read:a,write:a" + first, "k read" + first, "k read:a" + first},
		{"disjoint scopes", KeyFile.Intersect, "k read:a" + first, "k read:b" + first, ""},
		{"rotated", KeyFile.NarrowedTo, "k read" + second, "k read:a" + first, "k read:a" + second},
		{"renamed", KeyFile.NarrowedTo, "new read" + first, "k read:a" + first, "new read:a" + first},
		{"unnamed", KeyFile.NarrowedTo, first, "k read:a" + first, ""},
		{"no scope", KeyFile.NarrowedTo, "k read,write" + first, "k read" + first, "k read,write" + first},
		{"a draft adds a limit", revocations, "k read" + first, "k read:a" + first, "k read:a" + first},
		{"a draft lifts the limit", revocations, "k read:a" + first, "k read" + first, "k read:a" + first},
		{"a draft swaps a collection", revocations, "k read:a,read:b" + first, "k read:a,read:c" + first, "k read:a" + first},
		{"a draft replaces the secret", revocations, "k read:a" + first, "k read" + second, "k read:a" + second},
		{"one combination is revoked", withoutRolesOf, "k read:a,read:b,write:a,write:b" + first, "k read:b" + first, "k read:a,write:a" + first},
		{
			"revoked during a rotation", withoutRolesOf, "k read:a,read:b" + first + "k+next read:a,read:b" + second,
			"k read:b" + first, "k read:a" + first + "k+next read:a" + second,
		},
	} {
		if got := c.merge(c.f, c.other); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
