package changefeed_test

import (
	"testing"

	"github.com/tidaldb/tidal/testenv/seeded"
)

func TestMain(m *testing.M) {
	seeded.Properties()
	m.Run()
}
