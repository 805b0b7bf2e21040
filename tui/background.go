package tui

import (
	"context"
	"io"
	"regexp"
	"strconv"

	tea "github.com/charmbracelet/bubbletea"
	"github.com/charmbracelet/x/term"
)

// askBackground is the question for the terminal's background colour (OSC 11). Not every terminal answers, and
// none does at once, so nothing waits for it: the screen begins dark.
const askBackground = "\x1b]11;?\x07"

var (
	backgroundAnswer = regexp.MustCompile("\x1b\\]11;rgb:([0-9a-fA-F]{1,4})/([0-9a-fA-F]{1,4})/([0-9a-fA-F]{1,4})(?:\x07|\x1b\\\\)")
	answerBegun      = regexp.MustCompile("\x1b\\](?:1(?:1(?:;[^\x07\x1b]{0,30}\x1b?)?)?)?$")
)

// keyboard is a terminal's input from which the answer about the background is taken out: bubbletea would take it
// for keys.
type keyboard struct {
	term.File
	light chan bool // the answer; has room for one
	held  []byte    // the beginning of an answer, whose end comes with the next read
}

// filteredInput returns a keyboard for a terminal that is to be asked for its background, and otherwise in.
func filteredInput(in io.Reader, ask bool) io.Reader {
	if file, ok := in.(term.File); ok && ask {
		return &keyboard{File: file, light: make(chan bool, 1)}
	}
	return in
}

// Name makes the keyboard a file for bubbletea, which can interrupt only the reads of a file. Otherwise a screen that has ended
// would take the first key of the next one.
func (k *keyboard) Name() string {
	if f, ok := k.File.(interface{ Name() string }); ok {
		return f.Name()
	}
	return ""
}

// Read returns what was typed. It may return nothing, and no error.
func (k *keyboard) Read(p []byte) (int, error) {
	held := copy(p, k.held)
	n, err := k.File.Read(p[held:])
	typed, rest, light, answered := splitAnswer(p[:held+n])
	k.held = append([]byte(nil), rest...)
	if answered {
		select {
		case k.light <- light:
		default: // it is known
		}
	}
	return copy(p, typed), err
}

// splitAnswer returns what of input was typed, the beginning of an answer at its end, and what the answer in it
// says.
func splitAnswer(input []byte) (typed, rest []byte, light, answered bool) {
	if at := backgroundAnswer.FindSubmatchIndex(input); at != nil {
		light, answered = isLight(input[at[2]:at[3]], input[at[4]:at[5]], input[at[6]:at[7]]), true
		input = append(append([]byte(nil), input[:at[0]]...), input[at[1]:]...)
	}
	if at := answerBegun.FindIndex(input); at != nil {
		return input[:at[0]], input[at[0]:], light, answered
	}
	return input, nil, light, answered
}

// isLight judges a colour by its luminance. Each part has one to four hexadecimal digits.
func isLight(red, green, blue []byte) bool {
	part := func(digits []byte) float64 {
		n, err := strconv.ParseUint(string(digits), 16, 16)
		if err != nil { // the pattern lets digits through alone
			return 0
		}
		return float64(n) / float64(uint64(1)<<(4*len(digits))-1)
	}
	return 0.299*part(red)+0.587*part(green)+0.114*part(blue) > 0.5
}

// background asks the terminal for its background and waits for the answer, which may never come.
func (do commander) background(in io.Reader, out io.Writer) tea.Cmd {
	k, ok := in.(*keyboard)
	if !ok {
		return nil
	}
	return do(func(ctx context.Context) tea.Msg {
		if _, err := io.WriteString(out, askBackground); err != nil {
			return nil // the next frame fails in the same way
		}
		select {
		case light := <-k.light:
			return lightMsg(light)
		case <-ctx.Done():
			return nil
		}
	})
}
