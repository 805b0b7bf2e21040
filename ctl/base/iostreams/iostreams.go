// Package iostreams is the one place where tidalctl touches the process's streams: standard input,
// output and error, whether each is a terminal, how wide it is, and whether to colour.
//
// Data goes to Out, words go to Err. Everything above takes a *Streams, so a test sees exactly what
// a user would; nothing above names os.Stdout.
//
// Callers: ctl and its verbs, cmd/tidalctl. It imports nothing of ours.
package iostreams

import (
	"bytes"
	"io"
	"os"
	"strings"

	"github.com/charmbracelet/x/term"
)

// Streams are the three streams of one run.
type Streams struct {
	In  io.Reader
	Out io.Writer // data
	Err io.Writer // errors and questions
	// Notes is Err for progress and remarks. With -o json it discards them, so that a program that reads Err finds
	// nothing but errors in JSON.
	Notes io.Writer

	InTTY  bool
	OutTTY bool
	ErrTTY bool

	// Width and Height return the size of the terminal behind Out, and ErrWidth the width of that behind Err; 0: there is
	// none. They read it at each call, because terminals are resized. Never nil.
	Width, Height, ErrWidth func() int
}

// System returns the streams of the process.
func System() *Streams {
	out := os.Stdout.Fd()
	return &Streams{
		In:       os.Stdin,
		Out:      os.Stdout,
		Err:      os.Stderr,
		Notes:    os.Stderr,
		InTTY:    term.IsTerminal(os.Stdin.Fd()),
		OutTTY:   term.IsTerminal(out),
		ErrTTY:   term.IsTerminal(os.Stderr.Fd()),
		Width:    func() int { w, _ := size(out); return w },
		Height:   func() int { _, h := size(out); return h },
		ErrWidth: func() int { w, _ := size(os.Stderr.Fd()); return w },
	}
}

// size returns the columns and lines of a terminal; 0 if it is none.
func size(fd uintptr) (width, height int) {
	width, height, err := term.GetSize(fd)
	if err != nil {
		return 0, 0
	}
	return width, height
}

// Test returns streams that are no terminals, with the buffers behind Out and Err.
func Test() (s *Streams, out, errs *bytes.Buffer) {
	out, errs = new(bytes.Buffer), new(bytes.Buffer)
	none := func() int { return 0 }
	return &Streams{In: strings.NewReader(""), Out: out, Err: errs, Notes: errs, Width: none, Height: none, ErrWidth: none}, out, errs
}

// The values of --color.
const (
	ColorAuto   = "auto"
	ColorAlways = "always"
	ColorNever  = "never"
)

// UseColor decides whether to colour a stream. In order: flag (ColorAlways, ColorNever), NO_COLOR
// (any value but the empty one), FORCE_COLOR and CLICOLOR_FORCE ("0" and "false" mean off),
// CLICOLOR=0, TERM=dumb, and last whether the stream is a terminal.
func UseColor(flag string, env func(string) string, tty bool) bool {
	switch flag {
	case ColorAlways:
		return true
	case ColorNever:
		return false
	}
	if env("NO_COLOR") != "" {
		return false
	}
	for _, name := range []string{"FORCE_COLOR", "CLICOLOR_FORCE"} {
		switch env(name) {
		case "":
		case "0", "false":
			return false
		default:
			return true
		}
	}
	if env("CLICOLOR") == "0" || env("TERM") == "dumb" {
		return false
	}
	return tty
}

// UseASCII decides whether drawings are kept to ASCII: when asked by the flag, when the locale is not UTF-8, and when it
// is Chinese, Japanese or Korean, where the width of lines and symbols is ambiguous.
func UseASCII(flag bool, env func(string) string) bool {
	switch language, _ := localeOf(env); language {
	case "zh", "ja", "ko":
		return true
	}
	return !UseLetters(flag, env)
}

// UseLetters decides whether texts keep their letters outside ASCII: if the locale is UTF-8, and the flag does not ask
// for ASCII.
func UseLetters(asciiFlag bool, env func(string) string) bool {
	_, charset := localeOf(env)
	return !asciiFlag && (charset == "utf-8" || charset == "utf8" || charset == "65001") // the code page of Windows
}

// DefaultLocale returns the locale of an operating system, as runtime.GOOS names it, where no variable sets one; empty: that of C.
// Windows has no such variables, and Go writes Unicode to its consoles whatever their code page. On macOS, all text is UTF-8.
func DefaultLocale(goos string) string {
	if goos == "windows" || goos == "darwin" {
		return "C.UTF-8"
	}
	return ""
}

// localeOf reads the first of LC_ALL, LC_CTYPE and LANG that is set. The charset is in lower case.
func localeOf(env func(string) string) (language, charset string) {
	var locale string
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if locale = env(name); locale != "" {
			break
		}
	}
	language, charset, found := strings.Cut(locale, ".")
	if !found { // The terminals of macOS set LC_CTYPE to the bare charset.
		charset = locale
	}
	language, _, _ = strings.Cut(language, "_")
	charset, _, _ = strings.Cut(charset, "@")
	return language, strings.ToLower(charset)
}
