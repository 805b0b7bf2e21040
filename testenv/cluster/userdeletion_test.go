package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/testenv"
)

func TestUsersDelete_NamesItsCollectionAndSaysWhatItFound(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.userViews(p.old, "whole", "ada", "f0001")
	p.userMarks(p.old, "parts", "ada", "f0001", "hide")

	p.exits(exitcode.Usage, "-c old users delete ada --confirm=ada", "--all-collections")
	p.exits(exitcode.Usage, "-c old users delete ada --dry-run", "--all-collections")
	p.wantUser(p.old, "whole", "ada", "viewed f0001")

	p.exits(exitcode.OK, "-c old users delete aad --all-collections --confirm=aad", "found no interactions or hidden items under this id, which is normal")
	p.exits(exitcode.OK, "-c old users delete ada --collection default --confirm=ada -o json", `"found": false`)
	p.exits(exitcode.OK, "-c old users delete ada --all-collections --confirm=ada", "found data in parts, whole")

	p.userViews(p.new, "default", "bob", "f0001")
	p.exits(exitcode.OK, "-c new users delete bob --confirm=bob -o json", `"found": true`)
	p.wantUser(p.new, "default", "bob")
}

func TestCopy_IntoNewClusterKeepsItsDeletedUsersOut(t *testing.T) {
	testenv.Long(t)
	for name, lines := range map[string][]string{
		"copy":   {"-c old copy --to new"},
		"import": {"-c old export DIR/all.ndjson", "-c new import export DIR/all.ndjson --yes"},
	} {
		t.Run(name, func(t *testing.T) {
			p := startTwoClusters(t, 1)
			for _, c := range []string{"parts", "whole"} {
				for _, user := range []string{"ada", "bob", "cy"} {
					p.userViews(p.old, c, user, "f0001")
				}
			}

			p.must(p.new, "DELETE", "/users/ada?collection=*", "null")
			p.must(p.new, "PUT", "/collections/whole", "{}")
			p.must(p.new, "DELETE", "/users/cy?collection=whole", "null")
			p.must(p.new, "DELETE", "/collections/whole", "null")
			for _, line := range lines {
				p.exits(exitcode.OK, line, "")
			}

			for _, c := range []string{"parts", "whole"} {
				p.wantUser(p.new, c, "ada")
				p.wantUser(p.new, c, "bob", "viewed f0001")
			}
			p.wantUser(p.new, "whole", "cy")
			p.wantUser(p.new, "parts", "cy", "viewed f0001")
		})
	}
}

func TestCopy_RefusesHistoriesIfADeletedUsersIDIsGone(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1, "--set", "replication.erase_within=3s")
	p.userViews(p.old, "whole", "ada", "f0001")
	p.userViews(p.old, "whole", "bob", "f0001")

	p.must(p.new, "DELETE", "/users/ada?collection=*", "null")
	p.new.Until("the id to leave the log", func() error {
		var all api.Collections
		err := p.new.Get(p.new.Members[0], "/collections?salt=true", &all)
		if err == nil && all.SaltFingerprint != api.NoAdoptableSalt {
			return fmt.Errorf("the salt is %s", all.SaltFingerprint)
		}
		return err
	})
	p.exits(exitcode.Refused, "-c old copy --to new", "--no-personal-feeds")

	salt := entity.Salt{7}
	line := fmt.Sprintf(`{"id":"00000000-1","kind":"interaction","collection":"default","item":"a","salt":"%x","user_hash":"%x"}`, salt, salt.User("ada"))
	var ack api.Ack
	_, err := p.new.Do("POST", p.new.Members[0], "/sources/own?lines=feed", json.RawMessage(line), &ack)
	if err != nil || len(ack.Refused) != 1 || !strings.Contains(ack.Refused[0].Detail, "delete those users again") {
		t.Fatalf("a copied history got %+v, %v; want a refusal", ack, err)
	}

	p.exits(exitcode.OK, "-c old copy --to new --no-personal-feeds", "is complete")
	p.wantUser(p.new, "whole", "ada")
}

func TestImport_WithoutTimestampsKeepsDeletedUsersOut(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.must(p.new, "DELETE", "/users/a%22da?collection=*", "null")
	p.userViews(p.new, "default", "cy", "f0001")
	p.must(p.new, "DELETE", "/users/cy?collection=*", "null")

	const events = "user,item\n\"a\"\"da\",f0001\nbob,f0001\ncy,f0001\ncy,f0002\n"
	if err := os.WriteFile(filepath.Join(p.dir, "views.csv"), []byte(events), 0o600); err != nil {
		t.Fatal(err)
	}
	const line = "-c new import signals DIR/views.csv --collection films --yes"
	p.exits(exitcode.OK, line, "3 signals of deleted users")
	p.wantUser(p.new, "films", "a%22da")
	p.wantUser(p.new, "films", "cy")
	p.wantUser(p.new, "films", "bob", "viewed f0001")
	p.exits(exitcode.OK, line+" -o json", `"anonymized": 0`)

	p.userViews(p.new, "films", "cy", "f0003")
	p.wantUser(p.new, "films", "cy", "viewed f0003")
}
