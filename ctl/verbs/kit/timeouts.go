package kit

import (
	"time"
)

const (
	// ChangeTimeout is the default timeout of a change to the cluster, such as a leadership transfer.
	ChangeTimeout = time.Minute

	// ResponseReserve is how much longer a command waits than the server may work, which leaves time for the
	// members' confirmations and the response.
	ResponseReserve = 3 * time.Second
)
