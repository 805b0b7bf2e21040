package main

import (
	"image/color"
	"strings"

	"charm.land/cvt"
	uv "github.com/charmbracelet/ultraviolet"
)

// screen is a snapshot of a terminal's cells, in row-major order.
type screen struct {
	columns, rows int
	cells         []cell
}

// cell is one character cell. A zero colour means the terminal's default.
type cell struct {
	char          rune // 0 for the second half of a wide character
	fg, bg        color.RGBA
	bold, reverse bool
}

func screenOf(em *cvt.Emulator) screen {
	s := screen{columns: em.Width(), rows: em.Height()}
	rgba := func(c color.Color) color.RGBA {
		if c == nil {
			return color.RGBA{}
		}
		return color.RGBAModel.Convert(c).(color.RGBA)
	}
	for y := range s.rows {
		for x := range s.columns {
			c := cell{char: ' '}
			switch from := em.CellAt(x, y); {
			case from == nil:
			case from.Content == "" && x > 0:
				c = s.cells[len(s.cells)-1]
				c.char = 0
			case from.Content != "":
				c = cell{
					char: []rune(from.Content)[0], fg: rgba(from.Style.Fg), bg: rgba(from.Style.Bg),
					bold: from.Style.Attrs&uv.AttrBold != 0, reverse: from.Style.Attrs&uv.AttrReverse != 0,
				}
			}
			s.cells = append(s.cells, c)
		}
	}
	return s
}

// String returns the text of the screen.
func (s screen) String() string {
	var b strings.Builder
	for i, c := range s.cells {
		if c.char != 0 {
			b.WriteRune(c.char)
		}
		if (i+1)%s.columns == 0 {
			b.WriteByte('\n')
		}
	}
	return b.String()
}
