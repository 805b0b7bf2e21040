package words

import "fmt"

// ShardCopies describes n, the number of current replicas of the least replicated shard. A replica whose member
// lags behind the writes is not current, although it may still serve reads.
func ShardCopies(n int) string {
	switch n {
	case 0:
		return "a shard has no current copy"
	case 1:
		return "a shard has 1 current copy"
	}
	return fmt.Sprintf("a shard has %d current copies", n)
}
