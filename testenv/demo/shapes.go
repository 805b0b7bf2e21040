package main

import (
	"image"
	"image/color"
	"math"
	"slices"
	"strings"
)

// shape reports whether the point (x, y), in pixels from the cell's centre, is filled. We draw borders and
// blocks ourselves so that they line up exactly, and some symbols because Go Mono lacks them.
type shape func(x, y float64) bool

// The distances from the centre of a cell to its edges.
const halfWidth, halfHeight = cellWidth / 2.0, cellHeight / 2.0

// arms maps each box-drawing character to the directions in which its lines leave the centre.
var arms = map[rune]string{
	'─': "lr", '│': "ud", '┌': "rd", '┐': "ld", '└': "ru", '┘': "lu", '├': "udr", '┤': "udl", '┬': "lrd", '┴': "lru", '┼': "lrud",
	'━': "lr", '┃': "ud", '╸': "l", '╺': "r",
}

// shapeOf returns the shape for char, or nil if it should be drawn with the font.
func shapeOf(char rune) shape {
	switch {
	case arms[char] != "":
		half := 1.0
		if strings.ContainsRune("━┃╸╺", char) {
			half = 2
		}
		has := func(arm rune) bool { return strings.ContainsRune(arms[char], arm) }
		return func(x, y float64) bool {
			return math.Abs(y) < half && (has('l') && x < half || has('r') && x > -half) ||
				math.Abs(x) < half && (has('u') && y < half || has('d') && y > -half)
		}
	case char >= '▁' && char <= '█':
		return func(_, y float64) bool { return halfHeight-y < cellHeight*float64(char-'▁'+1)/8 }
	case char >= '▉' && char <= '▏':
		return func(x, _ float64) bool { return x+halfWidth < cellWidth*float64('▏'-char+1)/8 }
	case char >= 0x2800 && char <= 0x28ff:
		return braille(char)
	}
	switch char {
	case '╭':
		return corner(1, 1)
	case '╮':
		return corner(-1, 1)
	case '╰':
		return corner(1, -1)
	case '╯':
		return corner(-1, -1)
	case '●':
		return func(x, y float64) bool { return math.Hypot(x, y) < 5 }
	case '○':
		return func(x, y float64) bool { return math.Abs(math.Hypot(x, y)-4.3) < 0.8 }
	case '◆':
		return func(x, y float64) bool { return math.Abs(x)+math.Abs(y) < 6 }
	case '▸', '▶':
		return func(x, y float64) bool { return x > -4 && math.Abs(y) < (5-x)*0.55 }
	case '▲':
		return func(x, y float64) bool { return y < 5 && math.Abs(x) < (y+5)*0.55 }
	case '✓':
		return strokes([4]float64{-4.5, 1, -1.5, 5}, [4]float64{-1.5, 5, 4.5, -5})
	case '✕', '✗':
		return strokes([4]float64{-4, -4, 4, 4}, [4]float64{-4, 4, 4, -4})
	case '╳':
		return strokes([4]float64{-5, -8, 5, 8}, [4]float64{-5, 8, 5, -8})
	}
	return nil
}

// corner returns a rounded corner whose arms point in the directions of the signs dx and dy.
func corner(dx, dy float64) shape {
	const radius = halfWidth
	return func(x, y float64) bool {
		x, y = x*dx, y*dy
		if y > radius {
			return math.Abs(x) < 1
		}
		return math.Abs(math.Hypot(x-radius, y-radius)-radius) < 1
	}
}

// strokes returns a shape made of line segments, each given as {x1, y1, x2, y2}.
func strokes(lines ...[4]float64) shape {
	return func(x, y float64) bool {
		return slices.ContainsFunc(lines, func(l [4]float64) bool {
			dx, dy := l[2]-l[0], l[3]-l[1]
			along := min(1, max(0, ((x-l[0])*dx+(y-l[1])*dy)/(dx*dx+dy*dy)))
			return math.Hypot(x-l[0]-along*dx, y-l[1]-along*dy) < 1.1
		})
	}
}

func braille(char rune) shape {
	dots := [8][2]float64{{-3, -9}, {-3, -3}, {-3, 3}, {3, -9}, {3, -3}, {3, 3}, {-3, 9}, {3, 9}} // by bit
	return func(x, y float64) bool {
		for bit, dot := range dots {
			if char&(1<<bit) != 0 && math.Hypot(x-dot[0], y-dot[1]) < 2 {
				return true
			}
		}
		return false
	}
}

// draw rasterizes s into m, antialiasing it by supersampling.
func (s shape) draw(m *image.Alpha) {
	const samples = 4 // in each direction
	for i := range m.Pix {
		x, y, inked := i%cellWidth, i/cellWidth, 0
		for j := range samples * samples {
			if s(float64(x)-halfWidth+(float64(j%samples)+0.5)/samples, float64(y)-halfHeight+(float64(j/samples)+0.5)/samples) {
				inked++
			}
		}
		m.SetAlpha(x, y, color.Alpha{A: uint8(inked * 255 / (samples * samples))})
	}
}
