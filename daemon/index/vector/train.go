package vector

import (
	"context"
	"math"
	"slices"
)

const (
	// maxCentresBytes limits the size of the centroids, which form a single log record.
	maxCentresBytes = 512 << 10
	// samplePerList is the number of training codes per centroid.
	samplePerList = 48
	// listsPerRoot is the number of lists divided by the square root of the number of codes.
	listsPerRoot = 3
	// A code is compared with the centroids in 1/triedShare of the groups, up to mostTried groups. Trying
	// more would reduce the probes per search, but make lists slower to build.
	triedShare = 4
	mostTried  = 16
	// The number of k-means iterations for the centroids and, within each, for their groups.
	rounds      = 6
	groupRounds = 4

	// FitOne is a perfect fit, in which every code equals its centroid.
	FitOne = 1000
)

// ListsFor returns the number of lists for a collection with the given number of codes, and the sample size
// to pass to Train.
func ListsFor(codes, dimension int) (lists, sample int) {
	lists = max(1, min(int(listsPerRoot*math.Sqrt(float64(codes))), maxCentresBytes/CodeBytes(dimension), codes/samplePerList))
	return lists, lists * samplePerList
}

// Train runs k-means to compute centroids for the given number of lists. sample must hold at least that many
// concatenated codes, in random order. The caller sets the result's exported fields. Train fails only if ctx
// is done.
func Train(ctx context.Context, sample []byte, dimension, lists int) (*Centres, error) {
	size := CodeBytes(dimension)
	c := &Centres{dimension: dimension, codes: slices.Clone(sample[:lists*size])}
	for range rounds {
		c.arrange()
		m, a := newMeans(dimension, lists), c.NewAssigner()
		for code := range slices.Chunk(sample, size) {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			m.add(a.List(code), a.q)
		}
		m.replace(c.codes)
	}
	c.arrange()
	return c, nil
}

// arrange clusters the centroids themselves with k-means, and reorders them so that each group is contiguous.
func (c *Centres) arrange() {
	size, q := CodeBytes(c.dimension), codeQuery(c.dimension)
	centres := slices.Collect(slices.Chunk(c.codes, size))
	members := make([][]byte, int(2*math.Sqrt(float64(len(centres))))-1)
	var groups []byte
	for i := range members {
		groups = append(groups, centres[i*len(centres)/len(members)]...)
	}
	estimates := make([]int64, len(members))
	for range groupRounds {
		clear(members)
		m := newMeans(c.dimension, len(members))
		for _, code := range centres {
			q.setCode(code)
			q.Estimates(estimates, groups)
			group := highest(estimates)
			m.add(group, q)
			members[group] = append(members[group], code...)
		}
		m.replace(groups)
	}
	c.ends, c.groups, c.codes = nil, nil, nil
	for i, codes := range members {
		if len(codes) > 0 {
			c.groups, c.codes = append(c.groups, groups[i*size:][:size]...), append(c.codes, codes...)
			c.ends = append(c.ends, len(c.codes)/size)
		}
	}
	c.tried = min(mostTried, (len(c.ends)+triedShare-1)/triedShare)
}

// means accumulates per-cluster sums of codes for the k-means update step.
type means struct {
	dimension int
	sums      [][]int32 // indexed by cluster, then by weightAt
}

func newMeans(dimension, clusters int) means {
	n := max(padded(dimension), chunkDimensions)
	return means{dimension, slices.Collect(slices.Chunk(make([]int32, clusters*n), n))}
}

// add adds q's current code to cluster.
func (m means) add(cluster int, q *Query) {
	sum := m.sums[cluster][:len(q.weights)]
	for i, weight := range q.weights {
		sum[i] += int32(int8(weight))
	}
}

// replace overwrites each cluster's code with the code for its mean direction, if it has one.
func (m means) replace(codes []byte) {
	r, size := make([]int32, padded(m.dimension)), CodeBytes(m.dimension)
	for cluster, sum := range m.sums {
		length := int64(math.Sqrt(float64(squareOf(sum))))
		if length == 0 {
			continue
		}
		for i := range r {
			r[i] = int32(int64(sum[weightAt(i)]) * one / length)
		}
		copy(codes[cluster*size:], appendCode(nil, r, planes(m.dimension)))
	}
}

// FitOf returns the approximate mean cosine similarity between codes and their centroids, times FitOne. It
// falls as a collection's vectors drift away from the training data.
func (c *Centres) FitOf(codes []byte) int32 {
	a := c.NewAssigner()
	var near, own int64
	for code := range slices.Chunk(codes, CodeBytes(c.dimension)) {
		_, estimate := a.nearest(code)
		near, own = near+estimate, own+a.q.Estimate(code)
	}
	return int32(float64(near) / float64(max(own, 1)) * FitOne)
}

// Trial calibrates the number of lists to probe by searching for some of the collection's own codes.
// Quantization error scatters their neighbours, so searches with full vectors get somewhat better recall.
type Trial struct {
	c        *Centres
	searches []trialSearch
}

type trialSearch struct {
	q       *Query
	best    []int64  // estimates, descending
	nearest [][]byte // their codes
}

const (
	trialNeighbours = 10
	// trialMisses is the number of neighbours per thousand that may lie outside the probed lists.
	trialMisses = 15
	// leastProbes is a safety margin for queries that differ from the collection's own vectors.
	leastProbes = 16
)

// NewTrial starts a search for each of the concatenated codes, which should have been held out from Train.
func (c *Centres) NewTrial(codes []byte) *Trial {
	t := &Trial{c: c}
	for code := range slices.Chunk(codes, CodeBytes(c.dimension)) {
		q := codeQuery(c.dimension)
		q.setCode(code)
		t.searches = append(t.searches, trialSearch{q: q})
	}
	return t
}

// Add feeds a valid block to the searches. It must be called for every block in the collection.
func (t *Trial) Add(block []byte) {
	const kept = 1 + trialNeighbours // the first one is the code itself
	var buffer [BlockItems]int64
	estimates, size := buffer[:BlockCodes(block)], CodeBytes(t.c.dimension)
	for i := range t.searches {
		s := &t.searches[i]
		s.q.Estimates(estimates, block[min(len(block), blockHeader):])
		for j, estimate := range estimates {
			at := len(s.best)
			for at > 0 && s.best[at-1] < estimate {
				at--
			}
			if at < kept {
				n := min(len(s.best), kept-1)
				s.best = slices.Insert(s.best[:n], at, estimate)
				s.nearest = slices.Insert(s.nearest[:n], at, slices.Clone(block[blockHeader+j*size:][:size]))
			}
		}
	}
}

// Probes returns the value for Centres.Probes.
func (t *Trial) Probes() int {
	a := t.c.NewAssigner()
	var needs []int
	for _, s := range t.searches {
		order := t.c.Nearest(s.q, t.c.Lists())
		for _, code := range s.nearest[min(1, len(s.nearest)):] {
			needs = append(needs, 1+slices.Index(order, uint32(a.List(code))))
		}
	}
	if len(needs) == 0 {
		return 0
	}
	slices.Sort(needs)
	probes := max(leastProbes, needs[len(needs)-1-len(needs)*trialMisses/1000])
	if probes > t.c.Lists()/2 {
		return 0
	}
	return probes
}
