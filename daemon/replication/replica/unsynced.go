package replica

import "time"

// unsynced remembers when each frame that is not durable yet was handed to the append worker.
type unsynced []time.Time

func (u *unsynced) add(frames int, now time.Time) {
	for range frames {
		*u = append(*u, now)
	}
}

func (u *unsynced) done() {
	*u = (*u)[1:]
	if len(*u) == 0 {
		*u = nil // so that earlier items can be freed
	}
}

// since returns when the oldest unsynced frame was queued; zero: everything is durable.
func (u unsynced) since() time.Time {
	if len(u) == 0 {
		return time.Time{}
	}
	return u[0]
}
