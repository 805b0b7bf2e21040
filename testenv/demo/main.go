// Command demo records the README's animation from a live cluster. It builds both binaries, starts `tidald
// dev --load`, runs `tidalctl top` in a terminal emulator, plays a script of keystrokes, and saves the result
// as a GIF:
//
//	go -C testenv/demo run .
//
// With -still, it renders a single frame of ANSI-coloured text, such as the output of `tmux capture-pane
// -ep`, as a PNG:
//
//	go -C testenv/demo run . -still /tmp/frame.ansi -o /tmp/frame.png
//
// If -still is a directory, each NAME.ansi in it is rendered as NAME.png. For example, to take screenshots of
// every tab:
//
//	go test ./tui -run Looks -frames /tmp/pics && go -C testenv/demo run . -still /tmp/pics
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"image/gif"
	"image/png"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"charm.land/cvt"
	"github.com/charmbracelet/x/ansi"
)

// maxBytes limits the GIF's size, because it is downloaded with every clone and every view of the README.
const maxBytes = 2_000_000

type options struct {
	out, bin, script, still, frames string
	columns, rows                   int
	light                           bool
}

func main() {
	var o options
	flag.StringVar(&o.out, "o", "../../docs/console.gif", "write the picture to this `file`")
	flag.StringVar(&o.bin, "bin", "", "take tidald and tidalctl from this `directory` instead of building them")
	flag.StringVar(&o.script, "script", "drill.script", "the `file` with the keys to press")
	flag.StringVar(&o.still, "still", "", "draw the frame in this `file`, or those in this directory, as PNG, and record nothing")
	flag.StringVar(&o.frames, "frames", "", "also write every frame as a PNG into this `directory`")
	flag.IntVar(&o.columns, "columns", 140, "the width of the terminal")
	flag.IntVar(&o.rows, "rows", 46, "the height of the terminal")
	flag.BoolVar(&o.light, "light", false, "draw dark text on a light background")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	if o.columns < 1 || o.rows < 1 {
		return fmt.Errorf("-columns %d, -rows %d: want at least 1", o.columns, o.rows)
	}
	p, err := newPainter(o.light)
	if err != nil {
		return err
	}
	if info, err := os.Stat(o.still); err == nil && info.IsDir() {
		return drawAll(o.still)
	}
	if o.still != "" {
		return drawStill(o.still, o.out, p)
	}
	text, err := os.ReadFile(o.script)
	if err != nil {
		return err
	}
	steps, err := parseScript(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", o.script, err)
	}
	frames, err := record(ctx, o, steps)
	if err != nil {
		return err
	}
	if o.frames != "" {
		for i, f := range frames {
			if err := writePNG(fmt.Sprintf("%s/%03d.png", o.frames, i), p, f.screen); err != nil {
				return err
			}
		}
	}
	var out bytes.Buffer
	if err := gif.EncodeAll(&out, animate(p, frames)); err != nil {
		return err
	}
	if out.Len() > maxBytes {
		return fmt.Errorf("the animation has %d bytes, want at most %d; shorten the script", out.Len(), maxBytes)
	}
	fmt.Printf("%s: %d frames, %d bytes\n", o.out, len(frames), out.Len())
	return os.WriteFile(o.out, out.Bytes(), 0o644)
}

func drawStill(from, to string, p *painter) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return writePNG(to, p, screenOfText(string(text)))
}

// drawAll renders each NAME.ansi in dir as NAME.png, using a light background if the name contains "light".
func drawAll(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".ansi")
		if !ok {
			continue
		}
		p, err := newPainter(strings.Contains(name, "light"))
		if err != nil {
			return err
		}
		if err := drawStill(filepath.Join(dir, e.Name()), filepath.Join(dir, name+".png"), p); err != nil {
			return err
		}
	}
	return nil
}

func writePNG(path string, p *painter, s screen) error {
	var out bytes.Buffer
	if err := png.Encode(&out, p.paint(s)); err != nil {
		return err
	}
	return os.WriteFile(path, out.Bytes(), 0o644)
}

// screenOfText renders text in a terminal that is just large enough to hold it.
func screenOfText(text string) screen {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	width := 1
	for _, line := range lines {
		width = max(width, ansi.StringWidth(line))
	}
	em := cvt.NewEmulator(width, len(lines))
	_, _ = em.WriteString(strings.Join(lines, "\r\n")) // Only a closed emulator fails.
	return screenOf(em)
}
