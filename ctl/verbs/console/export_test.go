package console

import "github.com/tidaldb/tidal/ctl"

// Tree makes all commands. TestMain sets it, because a test inside this package cannot import package verbs.
var Tree ctl.Verbs
