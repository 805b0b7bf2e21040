package kit

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// CheckValidDays rejects a value of --valid-days that is not positive, or that would outlast a generated CA.
func CheckValidDays(days int) error {
	const limit = int(setup.AuthorityLifetime / (24 * time.Hour))
	if days < 1 || days > limit {
		return BadArgument(fmt.Sprintf("--valid-days is %d; expected 1 to %d", days, limit))
	}
	return nil
}
