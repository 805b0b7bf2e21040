package lifecycle

import "testing"

// The leader is asked first, then all members in turn, including the leader, until one has a snapshot.
func TestOtherSource(t *testing.T) {
	const leader = -1
	for others, want := range map[int][]int{
		0: {leader, leader, leader, leader},
		1: {leader, leader, 0, leader, 0, leader},
		2: {leader, leader, 0, 1, leader, 0, 1, leader},
	} {
		for stuck, want := range want {
			got, ok := OtherSource(stuck, others)
			if !ok {
				got = leader
			}
			if got != want {
				t.Errorf("after %d attempts, with %d others: %d, want %d", stuck, others, got, want)
			}
		}
	}
}

// After an artifact that cannot be opened, the next member is asked at once.
func TestVain(t *testing.T) {
	const leader = -1
	for _, c := range []struct{ stuck, unfit, want int }{
		{0, 0, leader}, {1, 0, leader}, {2, 0, 0}, {0, 1, 0}, {0, 2, 1}, {0, 3, leader}, {0, 4, 0}, {1, 1, 1},
	} {
		got, ok := OtherSource(vain(c.stuck, c.unfit), 2)
		if !ok {
			got = leader
		}
		if got != c.want {
			t.Errorf("after %d attempts that brought nothing and %d unfit artifacts: %d, want %d", c.stuck, c.unfit, got, c.want)
		}
	}
}
