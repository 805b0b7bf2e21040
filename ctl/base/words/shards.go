package words

import "fmt"

// ShardCopies describes n, the number of ready replicas of the least replicated shard.
func ShardCopies(n int) string {
	switch n {
	case 0:
		return "a shard has no copy"
	case 1:
		return "a shard has 1 copy"
	}
	return fmt.Sprintf("a shard has %d copies", n)
}
