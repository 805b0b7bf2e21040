package words

import (
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// Wrap wraps text to width, breaking only at spaces. Package ansi also breaks at hyphens, which would split
// flags and names.
func Wrap(text string, width int) string {
	var b strings.Builder
	used := 0
	for i, word := range strings.Split(text, " ") {
		w := ansi.StringWidth(word)
		switch {
		case i == 0:
		case used+1+w > width:
			b.WriteByte('\n')
			used = 0
		default:
			b.WriteByte(' ')
			used++
		}
		b.WriteString(word)
		used += w
	}
	return b.String()
}
