package columns

// Contenders returns the numbers of Popular and of some items that follow them, which are the most likely ones to become popular.
// The caller must not change them.
func (c *Columns) Contenders() []uint32 { return c.rows.top.numbers }
