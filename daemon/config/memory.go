package config

// state returns the settings of the store. Their defaults follow limit, the bytes of memory that the member may use; 0: it has
// no limit.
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

// wholeMiB rounds to the nearest MiB. A limit that follows from a rounded GOMEMLIMIT then gives the same defaults as that of the
// container.
func wholeMiB(bytes int64) size { return size((bytes + 1<<19) >> 20 << 20) }
