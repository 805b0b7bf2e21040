package words

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// HelpWidth is the maximum width of help text, in columns.
const HelpWidth = 80

var (
	// helpLead matches what precedes the text of a line: its indentation, and a bullet or all columns but the last.
	helpLead = regexp.MustCompile(`^( +\S.*  +| *- | *)`)
	// helpCommand matches an indented command.
	helpCommand = regexp.MustCompile(`^ +(tidalctl|tidald|curl|sudo) `)
	// shellWord matches a word of a command with its quotes, or a flag with its value.
	shellWord = regexp.MustCompile(`(-[\w-]+ )?('[^']*'|"[^"]*"|[^\s-])('[^']*'|"[^"]*"|\S)*|\S+`)
)

func tooWide(line string) bool { return utf8.RuneCountInString(line) > HelpWidth }

// FitHelp wraps the paragraphs, rows of tables and commands that are wider than HelpWidth, and leaves the others as they are.
func FitHelp(text string) string {
	var out []string
	for lines := strings.Split(text, "\n"); len(lines) > 0; {
		lead := helpLead.FindString(lines[0])
		hang := strings.Repeat(" ", utf8.RuneCountInString(lead))
		isCommand := lead == hang && helpCommand.MatchString(lines[0])
		n := 1
		for !isCommand && n < len(lines) && continues(lines[n-1], lines[n], hang) {
			n++
		}
		block := lines[:n]
		lines = lines[n:]

		switch {
		case !slices.ContainsFunc(block, tooWide):
			out = append(out, block...)
		case isCommand:
			out = append(out, foldCommand(lead, block[0])...)
		default:
			body := strings.Fields(strings.TrimPrefix(strings.Join(block, " "), lead))
			wrapped := Wrap(strings.Join(body, " "), HelpWidth-len(hang))
			out = append(out, lead+strings.ReplaceAll(wrapped, "\n", "\n"+hang))
		}
	}
	return strings.Join(out, "\n")
}

// continues reports whether line continues the paragraph in previous. A break after a short line is assumed
// to be intentional.
func continues(previous, line, hang string) bool {
	const shortLine = 60
	aligned := line != "" && helpLead.FindString(line) == hang
	return aligned && len(previous) > shortLine && !helpCommand.MatchString(line)
}

// foldCommand breaks a command with backslashes, so that it can still be pasted.
func foldCommand(indent, command string) (lines []string) {
	all := shellWord.FindAllString(command, -1)
	line := indent + all[0]
	for _, word := range all[1:] {
		if tooWide(line + " " + word + ` \`) {
			lines = append(lines, line+` \`)
			line = indent + " "
		}
		line += " " + word
	}
	return append(lines, line)
}
