package main

import (
	"bytes"
	"image"
	"image/draw"
	"image/gif"
	"os"
	"strings"
	"testing"
	"time"
)

// A viewer that lays the images of the GIF over each other sees every screen as it was.
func TestAnimate_EveryFrameCanBeRebuilt(t *testing.T) {
	p, err := newPainter(false)
	if err != nil {
		t.Fatal(err)
	}
	var frames []frame
	for _, text := range []string{"╭─a─╮\n│ ✓ │", "╭─b─╮\n│ \x1b[31m▄\x1b[m │", "     \n\x1b[7m東京\x1b[m⠋"} {
		frames = append(frames, frame{screenOfText(text), 250 * time.Millisecond})
	}
	var file bytes.Buffer
	if err := gif.EncodeAll(&file, animate(p, frames)); err != nil {
		t.Fatal(err)
	}
	g, err := gif.DecodeAll(&file)
	if err != nil || len(g.Image) != len(frames) {
		t.Fatalf("decode the GIF: %v", err)
	}
	seen := image.NewRGBA(g.Image[0].Rect)
	for i, img := range g.Image {
		draw.Draw(seen, img.Rect, img, img.Rect.Min, draw.Over)
		want := image.NewRGBA(seen.Rect)
		draw.Draw(want, want.Rect, p.paint(frames[i].screen), image.Point{}, draw.Src)
		if !bytes.Equal(seen.Pix, want.Pix) || g.Delay[i] != 25 {
			t.Errorf("frame %d differs from its screen, or its delay of %d is not 25", i, g.Delay[i])
		}
	}
}

func TestParseScript(t *testing.T) {
	text, err := os.ReadFile("drill.script")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parseScript(string(text)); err != nil {
		t.Errorf("drill.script: %v", err)
	}
	for script, want := range map[string]string{
		"\nshow soon": `line 2: show "soon"`, "press escape": `unknown key "escape"`, "wait": "needs a text", "jump": `unknown step "jump"`,
	} {
		if _, err := parseScript(script); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got the error %v, want %s", script, err, want)
		}
	}
}
