//go:build soak

package operators

import (
	"os"
	"testing"

	"github.com/tidaldb/tidal/testenv/seeded"
)

func TestMain(m *testing.M) {
	seeded.Properties()
	os.Exit(m.Run())
}
