package words

import "fmt"

// ShardCopies says how many ready copies the shard with the fewest has.
func ShardCopies(n int) string {
	switch n {
	case 0:
		return "a shard has no copy"
	case 1:
		return "a shard has 1 copy"
	}
	return fmt.Sprintf("a shard has %d copies", n)
}
