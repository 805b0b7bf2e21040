package proxy

import "time"

const (
	// responseTravel is how much longer than the client's time a member waits for the response to a forwarded
	// request, so that the other member can report the outcome.
	responseTravel = time.Second
	// responseReserve is what it keeps for that of the time that it sets without the client.
	responseReserve = 500 * time.Millisecond
)

// times says how long to wait for the response to a request that is forwarded, and how long to give the member
// that gets it: as much as is left of the client's time, and most at most.
func times(left, most time.Duration) (wait, give time.Duration) {
	wait = most
	if left != 0 {
		wait = min(most, max(left, 0)+responseTravel)
	}
	give = wait - min(wait/2, responseReserve)
	if left != 0 {
		give = min(give, max(left, time.Millisecond))
	}
	return wait, give
}
