// Package vectortest generates synthetic embeddings for tests and benchmarks.
package vectortest

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
)

const (
	latentDimension = 64
	clusters        = 500
	noise           = 0.3 // magnitude, relative to a unit vector
)

// Space generates vectors that resemble text embeddings: unevenly sized clusters in a lower-dimensional
// subspace with a decaying spectrum, plus noise.
type Space struct{ axes, centres [][]float32 }

// NewSpace returns a deterministic Space with the given dimension.
func NewSpace(dimension int) Space {
	r := rand.New(rand.NewPCG(3, 4))
	var s Space
	for range dimension {
		axis := normal(r, latentDimension)
		for i := range axis {
			axis[i] /= float32(math.Sqrt(float64(i + 8)))
		}
		s.axes = append(s.axes, axis)
	}
	for range clusters {
		s.centres = append(s.centres, normal(r, latentDimension))
	}
	return s
}

// Vector returns the nth unit vector.
func (s Space) Vector(n int) []float32 {
	r := rand.New(rand.NewPCG(5, uint64(n)))
	latent := normal(r, latentDimension)
	cluster := int(10*math.Pow((clusters+10)/10.0, r.Float64())) - 10 // Zipf-distributed
	for i, x := range s.centres[min(cluster, clusters-1)] {
		latent[i] += x
	}
	v := make([]float32, len(s.axes))
	for i := range v {
		v[i] = Dot(s.axes[i], latent)
	}
	normalize(v)
	for i := range v {
		v[i] += float32(r.NormFloat64() * noise / math.Sqrt(float64(len(v))))
	}
	normalize(v)
	return v
}

func normal(r *rand.Rand, n int) []float32 {
	v := make([]float32, n)
	for i := range v {
		v[i] = float32(r.NormFloat64())
	}
	return v
}

func normalize(v []float32) {
	length := float32(math.Sqrt(float64(Dot(v, v))))
	for i := range v {
		v[i] /= length
	}
}

// Dot returns the dot product of a and b.
func Dot(a, b []float32) (sum float32) {
	for i, x := range a {
		sum += x * b[i]
	}
	return sum
}

// Unclustered returns the nth vector in a sequence whose directions are uniformly distributed.
func Unclustered(dimension, n int) []float32 {
	return normal(rand.New(rand.NewPCG(6, uint64(n))), dimension)
}

// Bytes encodes v for package vector.
func Bytes(v []float32) []byte {
	b := make([]byte, 0, 4*len(v))
	for _, x := range v {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return b
}
