//go:build full || soak

package hosts_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
)

func (l *lab) blogRoles(dir string) string {
	return strings.Join(credential.KeyFile(l.read(dir, "api.keys")).RolesOf("blog"), ",")
}

// setBlogRoles edits the role list of the key blog in dir.
func (l *lab) setBlogRoles(dir, roles string) {
	l.write(dir+"/api.keys", strings.Replace(l.read(dir, "api.keys"), "blog "+l.blogRoles(dir), "blog "+roles, 1))
}

func (l *lab) expectBlogRoles(want string, dirs ...string) {
	l.t.Helper()
	for _, dir := range dirs {
		if got := l.blogRoles(dir); got != want {
			l.t.Fatalf("the key blog has the roles %q in %s, want %q", got, dir, want)
		}
	}
}

func TestScope_IsValidatedIssuedAndListed(t *testing.T) {
	l := newLab(t, "")
	for _, command := range []string{"keys new blog ", "keys issue blog "} {
		l.want(exitcode.Usage, "is empty", "ann", command+"--roles read --collections=")
		l.want(exitcode.Usage, `invalid name ""`, "ann", command+"--roles read --collections posts,")
		l.want(exitcode.Usage, "exact names", "ann", command+"--roles read --collections blog-*")
		l.want(exitcode.Usage, "operate applies to the whole cluster", "ann", command+"--roles read,operate --collections posts")
	}
	l.want(0, "blog read:a%2Cb,read:c ", "ann", `keys new blog --roles read --collections c,"a,b",c`)

	const issue = "keys issue blog --roles write,read --collections tags,posts"
	l.during("c.down", func() { l.want(exitcode.Partial, "--collections posts,tags", "ann", issue) })
	l.want(0, "keeps its secret", "ann", issue)
	l.want(exitcode.Refused, "key_exists", "ann", "keys issue blog --roles read,write")
	l.want(0, "read,write in posts,tags", "ann", "keys list")

	l.setBlogRoles("b", "read:posts,write:posts")
	l.want(0, "accept different keys", "ann", "keys list")
}

func TestScope_IsOnlyWidenedByBundleWrite(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue blog --roles read")
	l.write("ann/stale.bundle", l.read("ann/prod/a.bundle"))
	l.setBlogRoles("ann/prod", "read:posts")
	l.want(0, "", "ann", "hosts sync")
	l.want(exitcode.Refused, "was revoked", "ann", "bundle install ~/stale.bundle --overwrite --dir "+l.path("a"))
	l.want(0, "", "ann", "rotate api-key blog --now --yes --install")
	l.expectBlogRoles("read:posts", "a", "b", "c")

	l.setBlogRoles("a", "read")
	l.want(exitcode.Refused, "it widens a key", "ann", "hosts sync --take-edits a --yes")
	l.want(0, "", "bob", "hosts fetch prod a b --via VIA --dir ~/prod")
	l.expectBlogRoles("read:posts", "bob/prod")
	l.setBlogRoles("a", "read:posts")

	l.setBlogRoles("ann/prod", "read")
	l.want(0, "", "ann", "certificates renew")
	l.expectBlogRoles("read:posts", "a", "b", "c")
	l.want(0, "", "ann", "bundle write")
	l.want(0, "", "ann", "hosts sync")
	l.expectBlogRoles("read", "a", "b", "c")
}

func TestScope_SurvivesMerges(t *testing.T) {
	l := newLab(t, "")
	l.want(0, "", "ann", "keys issue blog --roles read")
	l.addOperator("bob")

	// Ann replaces the key's secret while Bob limits the key.
	l.during("b.down c.down", func() {
		l.write("ann/prod/api.keys", strings.Replace(l.read("ann/prod/api.keys"), l.read("ann/prod/keys/blog.key"), strings.Repeat("n", 32)+"\n", 1))
		l.want(exitcode.Partial, "", "ann", "keys issue first --roles read")
		l.want(exitcode.Partial, "", "ann", "keys issue second --roles read")
	})
	l.during("a.down", func() {
		l.setBlogRoles("bob/prod", "read:posts,read:tags")
		l.want(exitcode.Partial, "", "bob", "hosts sync")
	})
	l.want(0, "", "ann", "hosts sync")
	l.expectBlogRoles("read:posts,read:tags", "a", "b", "c")

	// The key is narrowed by hand on a host that has missed a change.
	l.during("b.down", func() { l.want(exitcode.Partial, "", "ann", "keys issue third --roles read") })
	l.setBlogRoles("b", "read:posts")
	l.want(0, "narrower scope on b", "ann", "hosts sync --take-edits b --yes")
	l.expectBlogRoles("read:posts", "a", "b", "c")
}

func TestKeys_SearchOnlySecretsArePublic(t *testing.T) {
	l := newLab(t, "")
	expectPublic := func(name string, want bool) {
		t.Helper()
		secret := credential.KeyFile(l.read("a", "api.keys")).Secrets(name)[""]
		if secret == "" || strings.HasPrefix(secret, "public_") != want {
			t.Errorf("the key %s has the secret %q, want public: %t", name, secret, want)
		}
	}

	l.want(0, "page search:posts public_", "ann", "keys new page --roles search --collections posts")
	l.want(0, "", "ann", "keys issue page --roles search")
	l.want(0, "", "ann", "keys issue shop --roles search,signal")
	expectPublic("page", true)
	expectPublic("shop", false)

	const sign = "keys scope --from ~/prod/api.keys --name page --collection posts"
	l.want(0, "", "ann", sign)
	l.want(exitcode.Usage, "public key", "ann", sign+" --user ada")

	l.write("ann/prod/api.keys", l.read("ann/prod/api.keys")+"signer search "+strings.Repeat("9f86d081", 4)+"\n")
	l.want(0, "", "ann", "bundle write")
	l.want(0, "", "ann", "hosts sync")
	for name, public := range map[string]bool{"page": true, "signer": false} {
		l.want(0, "", "ann", "rotate api-key "+name+" --now --yes --install")
		expectPublic(name, public)
	}
}
