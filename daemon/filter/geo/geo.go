// Package geo measures distances on the earth, which it takes for a sphere.
//
// Points and distances are whole numbers, so that equal places are equal, and orders by distance are total.
//
// Callers: filter, query and its stages, data, and httpd.
package geo

import "math"

const (
	// MaxLatitude and MaxLongitude bound the degrees of a point, in both directions.
	MaxLatitude, MaxLongitude = 90, 180

	// unitsPerDegree makes a unit about a centimetre.
	unitsPerDegree = 1e7
	radiansPerUnit = math.Pi / 180 / unitsPerDegree
)

// Point is a place on the earth, in ten millionths of a degree. Members exchange it as JSON, so the names of its fields never change.
type Point struct {
	Lat int32 `json:"Lat"`
	Lon int32 `json:"Lon"`
}

// PointAt returns the point with a latitude and a longitude in degrees, or false if either is out of its range or no number.
func PointAt(lat, lon float64) (Point, bool) {
	inRange := math.Abs(lat) <= MaxLatitude && math.Abs(lon) <= MaxLongitude
	if !inRange {
		return Point{}, false
	}
	return Point{Lat: int32(math.Round(lat * unitsPerDegree)), Lon: int32(math.Round(lon * unitsPerDegree))}, true
}

// Distance is a length on the surface, in centimetres.
type Distance int64

const (
	// Metre is the unit in which clients see distances.
	Metre Distance = 100
	// Farthest is above the distance of any two points.
	Farthest = 20_100_000 * Metre

	// radius is the mean radius of the earth, in centimetres.
	radius = 637_100_880.0
)

// Metres returns the distance for so many metres, which are not negative. It is at most Farthest.
func Metres(metres float64) Distance {
	return Distance(math.Round(min(metres*float64(Metre), float64(Farthest))))
}

// Metres returns d in metres.
func (d Distance) Metres() float64 { return float64(d) / float64(Metre) }

// Between returns the distance of two points by the haversine formula.
func Between(a, b Point) Distance {
	north := math.Sin((float64(b.Lat) - float64(a.Lat)) * radiansPerUnit / 2)
	east := math.Sin((float64(b.Lon) - float64(a.Lon)) * radiansPerUnit / 2)
	narrowing := math.Cos(float64(a.Lat)*radiansPerUnit) * math.Cos(float64(b.Lat)*radiansPerUnit)

	haversine := north*north + narrowing*east*east
	return Distance(math.Round(2 * radius * math.Asin(math.Sqrt(min(haversine, 1)))))
}

// Vector is a point on the unit sphere. The chord between two vectors grows with the distance of their points, and takes no
// trigonometry. Neither the date line nor the poles are special for it.
type Vector struct{ X, Y, Z float32 }

// Vector returns that of p.
func (p Point) Vector() Vector {
	sinLat, cosLat := math.Sincos(float64(p.Lat) * radiansPerUnit)
	sinLon, cosLon := math.Sincos(float64(p.Lon) * radiansPerUnit)
	return Vector{X: float32(cosLat * cosLon), Y: float32(cosLat * sinLon), Z: float32(sinLat)}
}

// SquaredChord returns the square of the straight line between two vectors.
func (v Vector) SquaredChord(o Vector) float32 {
	x, y, z := v.X-o.X, v.Y-o.Y, v.Z-o.Z
	return x*x + y*y + z*z
}

// chordError is above what the precision of a Vector adds to a chord. It is about six metres.
const chordError = 1e-6

// Chords returns two chords that enclose d. Points with a shorter chord than inner are closer than d, and those with a longer one than
// outer are farther. Between decides about the others.
func (d Distance) Chords() (inner, outer float32) {
	chord := 2 * math.Sin(min(float64(d)/radius, math.Pi)/2)
	return float32(max(chord-chordError, 0)), float32(chord + chordError)
}
