package console_test

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/ctl/verbs/console"
)

func TestMain(m *testing.M) {
	console.Tree = verbs.All
	m.Run()
}
