package httpd

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/tidaldb/tidal/testenv/seeded"
)

func TestMain(m *testing.M) {
	seeded.Properties()
	goleak.VerifyTestMain(m)
}
