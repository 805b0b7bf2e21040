package cluster

import (
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/testenv"
)

// A key with only the role backup saves a cluster with shards through one address, and does nothing else.
func TestBackup_NeedsOnlyItsRole(t *testing.T) {
	testenv.Long(t)
	root := ctl.NewRoot(&ctl.Factory{IO: &iostreams.Streams{}, Env: func(string) string { return "" }}, verbs.All)
	s := &session{hidden: startHidden(t, "a"), root: root}
	s.post("/sharded/items", `{"id":"in-a-shard"}`)
	s.healthy()

	s.write("token", backupKey)
	s.run("backup save store --dry-run")
	s.run("backup save store")
	s.run("backup verify store", "1 backup")
	s.exits(exitcode.Auth, "promote b --yes", "not_allowed")
	s.exits(exitcode.Auth, "feeds list", "not_allowed")

	s.write("token", readerKey)
	s.exits(exitcode.Auth, "backup save store --dry-run", "the role operate or backup")
}
