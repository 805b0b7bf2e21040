package main

import (
	"cmp"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"slices"
	"time"

	"golang.org/x/image/font"
	"golang.org/x/image/font/gofont/gomono"
	"golang.org/x/image/font/gofont/gomonobold"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"
)

// Sizes in pixels.
const (
	cellWidth  = 12
	cellHeight = 24
	fontSize   = 20
	baseline   = 19
	margin     = 16
)

// shades is the number of antialiasing levels between the background and text colours. Using only a few keeps
// all frames within one GIF palette, and compresses well.
const shades = 4

// transparent is the palette index that leaves the previous frame's pixel visible.
const transparent = 0

// painter draws screens with a palette that grows as colours appear.
type painter struct {
	fg, bg  color.RGBA
	faces   map[bool]font.Face // by whether the text is bold
	masks   map[glyph]*image.Alpha
	palette color.Palette
	indexes map[color.RGBA]uint8
}

type glyph struct {
	char rune
	bold bool
}

func newPainter(light bool) (*painter, error) {
	p := &painter{
		fg: color.RGBA{0xd8, 0xde, 0xe6, 0xff}, bg: color.RGBA{0x10, 0x15, 0x1c, 0xff},
		faces: map[bool]font.Face{}, masks: map[glyph]*image.Alpha{}, indexes: map[color.RGBA]uint8{},
		palette: color.Palette{transparent: color.RGBA{}},
	}
	if light {
		p.fg, p.bg = color.RGBA{0x1f, 0x23, 0x28, 0xff}, color.RGBA{0xff, 0xff, 0xff, 0xff}
	}
	for bold, ttf := range map[bool][]byte{false: gomono.TTF, true: gomonobold.TTF} {
		f, err := opentype.Parse(ttf)
		if err == nil {
			p.faces[bold], err = opentype.NewFace(f, &opentype.FaceOptions{Size: fontSize, DPI: 72})
		}
		if err != nil {
			return nil, fmt.Errorf("load the font: %w", err)
		}
	}
	return p, nil
}

// index returns c's palette index, or the nearest colour's index once the palette is full.
func (p *painter) index(c color.RGBA) uint8 {
	i, ok := p.indexes[c]
	if ok {
		return i
	}
	if len(p.palette) < 256 {
		i, p.palette = uint8(len(p.palette)), append(p.palette, c)
	} else {
		i = uint8(1 + p.palette[1:].Index(c))
	}
	p.indexes[c] = i
	return i
}

func (p *painter) mask(g glyph) *image.Alpha {
	if m, ok := p.masks[g]; ok {
		return m
	}
	m := image.NewAlpha(image.Rect(0, 0, cellWidth, cellHeight))
	if s := shapeOf(g.char); s != nil {
		s.draw(m)
	} else if g.char != 0 {
		d := font.Drawer{Dst: m, Src: image.Opaque, Face: p.faces[g.bold], Dot: fixed.P(0, baseline)}
		d.DrawString(string(g.char))
	}
	p.masks[g] = m
	return m
}

func (p *painter) paint(s screen) *image.Paletted {
	img := image.NewPaletted(image.Rect(0, 0, s.columns*cellWidth+2*margin, s.rows*cellHeight+2*margin), nil)
	background := p.index(p.bg)
	for i := range img.Pix {
		img.Pix[i] = background
	}
	for i, c := range s.cells {
		fg, bg := cmp.Or(c.fg, p.fg), cmp.Or(c.bg, p.bg)
		if c.reverse {
			fg, bg = bg, fg
		}
		var ramp [shades + 1]uint8 // Filled lazily, so that unused shades stay out of the palette.
		m := p.mask(glyph{c.char, c.bold})
		corner := img.PixOffset(margin+i%s.columns*cellWidth, margin+i/s.columns*cellHeight)
		for j, alpha := range m.Pix {
			shade := (int(alpha)*shades + 160) / 255 // Rounding up a little keeps thin strokes legible.
			if ramp[shade] == transparent {
				mix := func(from, to uint8) uint8 { return uint8((int(from)*(shades-shade) + int(to)*shade) / shades) }
				ramp[shade] = p.index(color.RGBA{mix(bg.R, fg.R), mix(bg.G, fg.G), mix(bg.B, fg.B), 0xff})
			}
			img.Pix[corner+j/cellWidth*img.Stride+j%cellWidth] = ramp[shade]
		}
	}
	img.Palette = p.palette
	return img
}

// animate encodes frames as a GIF. Each image after the first contains only the cells that changed.
func animate(p *painter, frames []frame) *gif.GIF {
	g := &gif.GIF{}
	for i, f := range frames {
		img := p.paint(f.screen)
		if i == 0 {
			g.Config.Width, g.Config.Height = img.Rect.Dx(), img.Rect.Dy()
		} else {
			img = changes(img, frames[i-1].screen, f.screen)
		}
		g.Image = append(g.Image, img)
		g.Delay = append(g.Delay, int(f.shown/(10*time.Millisecond)))
		g.Disposal = append(g.Disposal, gif.DisposalNone)
	}
	g.Config.ColorModel = p.palette
	for _, img := range g.Image {
		img.Palette = p.palette
	}
	return g
}

// changes crops img, the rendering of now, to the area that differs from before. Unchanged cells are
// transparent.
func changes(img *image.Paletted, before, now screen) *image.Paletted {
	var changed image.Rectangle
	for i, c := range now.cells {
		r := image.Rect(0, 0, cellWidth, cellHeight).Add(image.Pt(margin+i%now.columns*cellWidth, margin+i/now.columns*cellHeight))
		if c != before.cells[i] {
			changed = changed.Union(r)
			continue
		}
		for y := r.Min.Y; y < r.Max.Y; y++ {
			clear(img.Pix[img.PixOffset(r.Min.X, y):][:cellWidth])
		}
	}
	part := img.SubImage(changed).(*image.Paletted)
	part.Pix = slices.Clone(part.Pix[:part.PixOffset(changed.Max.X, changed.Max.Y-1)]) // The rest of img can be collected.
	return part
}
