// Package geo computes great-circle distances on a spherical earth.
//
// Points and distances are integers, so identical locations compare equal and ordering by distance is total.
package geo

import "math"

const (
	// MaxLatitude and MaxLongitude are the largest absolute values of a coordinate, in degrees.
	MaxLatitude, MaxLongitude = 90, 180

	// unitsPerDegree gives a resolution of about one centimetre.
	unitsPerDegree = 1e7
	radiansPerUnit = math.Pi / 180 / unitsPerDegree
)

// Point is a location in units of 1e-7 degrees. Members exchange it as JSON, so its field names must not
// change.
type Point struct {
	Lat int32 `json:"Lat"`
	Lon int32 `json:"Lon"`
}

// PointAt returns the point at lat and lon, in degrees, or false if either is out of range or NaN.
func PointAt(lat, lon float64) (Point, bool) {
	inRange := math.Abs(lat) <= MaxLatitude && math.Abs(lon) <= MaxLongitude
	if !inRange {
		return Point{}, false
	}
	return Point{Lat: int32(math.Round(lat * unitsPerDegree)), Lon: int32(math.Round(lon * unitsPerDegree))}, true
}

// Distance is a distance along the earth's surface, in centimetres.
type Distance int64

const (
	// Metre is the unit in which clients see distances.
	Metre Distance = 100
	// Farthest is greater than the distance between any two points.
	Farthest = 20_100_000 * Metre

	// radius is the mean radius of the earth, in centimetres.
	radius = 637_100_880.0
)

// Metres converts a non-negative number of metres to a Distance, capped at Farthest.
func Metres(metres float64) Distance {
	return Distance(math.Round(min(metres*float64(Metre), float64(Farthest))))
}

// Metres returns d in metres.
func (d Distance) Metres() float64 { return float64(d) / float64(Metre) }

// Between returns the distance between a and b, using the haversine formula.
func Between(a, b Point) Distance {
	north := math.Sin((float64(b.Lat) - float64(a.Lat)) * radiansPerUnit / 2)
	east := math.Sin((float64(b.Lon) - float64(a.Lon)) * radiansPerUnit / 2)
	narrowing := math.Cos(float64(a.Lat)*radiansPerUnit) * math.Cos(float64(b.Lat)*radiansPerUnit)

	haversine := north*north + narrowing*east*east
	return Distance(math.Round(2 * radius * math.Asin(math.Sqrt(min(haversine, 1)))))
}

// Vector is a point on the unit sphere. Chord length increases with surface distance, so vectors can be
// compared without trigonometry, and without special cases for the date line or the poles.
type Vector struct{ X, Y, Z float32 }

// Vector returns p as a unit vector.
func (p Point) Vector() Vector {
	sinLat, cosLat := math.Sincos(float64(p.Lat) * radiansPerUnit)
	sinLon, cosLon := math.Sincos(float64(p.Lon) * radiansPerUnit)
	return Vector{X: float32(cosLat * cosLon), Y: float32(cosLat * sinLon), Z: float32(sinLat)}
}

// SquaredChord returns the squared Euclidean distance between v and o.
func (v Vector) SquaredChord(o Vector) float32 {
	x, y, z := v.X-o.X, v.Y-o.Y, v.Z-o.Z
	return x*x + y*y + z*z
}

// chordError is an upper bound on the rounding error of a chord, about six metres.
const chordError = 1e-6

// Chords returns two chord lengths that bracket d. A chord shorter than inner means a distance below d, and
// one longer than outer means a distance above it. Use Between for anything in between.
func (d Distance) Chords() (inner, outer float32) {
	chord := 2 * math.Sin(min(float64(d)/radius, math.Pi)/2)
	return float32(max(chord-chordError, 0)), float32(chord + chordError)
}
