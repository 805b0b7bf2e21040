package apply

// overlay holds changed pairs that are not written yet, in the order of their first change. The zero overlay
// is empty.
type overlay[K comparable, V any] struct {
	at    map[K]int // index in pairs
	pairs []pair[K, V]
}

type pair[K comparable, V any] struct {
	key   K
	value V
}

func (o *overlay[K, V]) get(key K) (v V, ok bool) {
	i, ok := o.at[key]
	if ok {
		v = o.pairs[i].value
	}
	return v, ok
}

func (o *overlay[K, V]) has(key K) bool {
	_, ok := o.at[key]
	return ok
}

func (o *overlay[K, V]) set(key K, v V) {
	if i, ok := o.at[key]; ok {
		o.pairs[i].value = v
		return
	}
	if o.at == nil {
		o.at = map[K]int{}
	}
	o.at[key] = len(o.pairs)
	o.pairs = append(o.pairs, pair[K, V]{key, v})
}

// emptied returns an empty overlay in the memory of o, which must not be used again. It gives up memory of which o has used only a
// small part, because clearing a large map would slow down each small batch.
func (o *overlay[K, V]) emptied() overlay[K, V] {
	const small = 256
	if cap(o.pairs) > max(small, 4*len(o.pairs)) {
		return overlay[K, V]{}
	}

	clear(o.at)
	clear(o.pairs)
	return overlay[K, V]{at: o.at, pairs: o.pairs[:0]}
}
