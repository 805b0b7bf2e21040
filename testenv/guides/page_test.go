//go:build full || soak

package guides

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// prompt matches a command in a transcript. A name before the dollar sign is that of the host on which it is typed.
var prompt = regexp.MustCompile(`^(\w*)\$ (.*)`)

// section returns the commands below a heading of a guide. An empty heading stands for the text before the first one.
// The page is relative to docs/operate.
func section(t *testing.T, page, heading string) []string {
	t.Helper()
	text, err := os.ReadFile("../../docs/operate/" + page)
	if err != nil {
		t.Fatal(err)
	}

	commands := commandsOf(string(text), heading)
	if len(commands) == 0 {
		t.Fatalf("%s has no commands below %q", page, heading)
	}
	return commands
}

func commandsOf(text, heading string) (commands []string) {
	if heading != "" {
		_, text, _ = strings.Cut(text, "\n## "+heading+"\n")
	}
	text, _, _ = strings.Cut(text, "\n## ")

	parts := strings.Split(text, "```")
	for i := 1; i < len(parts); i += 2 {
		lines := strings.Split(strings.TrimSpace(parts[i]), "\n")
		if !prompt.MatchString(lines[0]) {
			commands = append(commands, joinHereDocuments(lines)...)
			continue
		}

		for _, line := range lines {
			if typed := prompt.FindStringSubmatch(line); typed != nil {
				commands = append(commands, onTerminal(typed[1], typed[2]))
			}
		}
	}
	return commands
}

// joinHereDocuments returns the commands of a script. The lines up to END belong to the one that has <<'END'.
func joinHereDocuments(lines []string) (commands []string) {
	inside := false
	for _, line := range lines {
		if inside {
			commands[len(commands)-1] += "\n" + line
		} else {
			commands = append(commands, line)
		}
		inside = strings.HasSuffix(line, "<<'END'") || inside && line != "END"
	}
	return commands
}

// onTerminal runs a command on a terminal of a host, where a person answers yes. Without a host, it returns the command.
func onTerminal(host, command string) string {
	if host == "" {
		return command
	}
	return `echo y | ssh ` + host + `.example "script -qec '` + command + `' /dev/null"`
}

// renamed returns the commands of a guide for another member than that of its example.
func renamed(commands []string, example, name string) []string {
	commands = slices.Clone(commands)
	for i := range commands {
		commands[i] = strings.ReplaceAll(commands[i], example, name)
	}
	return commands
}

func TestCommandsOf_TakesScriptsAndTranscripts(t *testing.T) {
	const page = "# Title\n```\nintro\n```\n## One\n```\na\nb <<'END'\nx\nEND\n```\ntext\n```\n$ c\noutput\ndb4$ d\n```\n## Two\n```\ne\n```\n"
	for heading, want := range map[string][]string{
		"":      {"intro"},
		"One":   {"a", "b <<'END'\nx\nEND", "c", onTerminal("db4", "d")},
		"Three": nil,
	} {
		if got := commandsOf(page, heading); !slices.Equal(got, want) {
			t.Errorf("the commands below %q are %q, want %q", heading, got, want)
		}
	}
}
