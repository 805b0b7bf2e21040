package config

// state returns the state store's settings. The defaults scale with limit, the member's memory limit in
// bytes, which is 0 if there is none.
func (d *document) state(limit int64, ps *problems) State {
	var cache, columns size = 32 << 20, 512 << 20
	if limit > 0 {
		cache = min(max(wholeMiB(limit/16), 32<<20), 256<<20)
		columns = min(max(wholeMiB(limit/4), 32<<20), 16<<30)
	}

	return State{
		Cache:   int64(d.State.Cache.within(ps, "state.cache", cache, 32<<20, 1<<40)),
		Columns: int64(d.State.Columns.within(ps, "state.columns", columns, 1<<20, 1<<40)),
	}
}

// wholeMiB rounds to the nearest MiB, so that a limit derived from a rounded GOMEMLIMIT gives the same
// defaults as the container's limit.
func wholeMiB(bytes int64) size { return size((bytes + 1<<19) >> 20 << 20) }
