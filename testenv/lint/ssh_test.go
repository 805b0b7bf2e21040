package lint

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	// operatorText matches the pages, and the source files that contain help texts and hints.
	operatorText = regexp.MustCompile(`^(README\.md|(docs|deploy|runbooks)/.*\.md|(cmd|ctl|daemon|runbooks|tui)/.*\.go)$`)
	// concatenation matches a Go expression between two string literals.
	concatenation = regexp.MustCompile(`" ?\+ ?[\w.]+(\(.*?\))? ?\+ ?"`)
	// sshCommand captures a pipe into ssh, its arguments, and a pipe or redirection after them.
	sshCommand = regexp.MustCompile(`(\| |[<$]\()?\bssh((?: +(?:'[^']*'|"[^"]*"|[^\s'"|&;<>#` + "`" + `]+))+)( +(?:\| |<|>))?`)
	// sudoCommand does not match the sudo at the end of a --via prefix, for which tidalctl does the asking.
	sudoCommand = regexp.MustCompile(`\bsudo +(-\w+ +)*[\w/%]`)
)

// sudoCannotAsk reports whether line runs sudo over ssh without a terminal on which to ask for a password.
// That takes ssh -t, with neither its input nor its output redirected.
func sudoCannotAsk(line string) bool {
	for _, m := range sshCommand.FindAllStringSubmatch(concatenation.ReplaceAllString(line, "VALUE"), -1) {
		arguments := m[2]
		redirected := m[1] != "" || m[3] != ""
		if sudoCommand.MatchString(arguments) && (redirected || !strings.HasPrefix(arguments, " -t ")) {
			return true
		}
	}
	return false
}

func TestSudoCannotAsk(t *testing.T) {
	for line, want := range map[string]bool{
		`ssh db1 sudo reboot`:                                  true,
		`ssh db1 'cd /; sudo -u tidal ls'`:                     true,
		`ssh -t db1 sudo tidalctl start - < db1.bundle`:        true,
		`echo x | ssh -t db1 sudo tee file`:                    true,
		`ssh -t db1 sudo tar -c . | tar -x`:                    true,
		`cat <(ssh -t db1 sudo tar -c .)`:                      true,
		`ssh -t db1 sudo ls && ssh db2 sudo ls`:                true,
		`--exec 'ssh {host} sudo reboot'`:                      true,
		`return "ssh " + quote(or(host, "HOST")) + " sudo ls"`: true,

		`ssh -t db1 sudo reboot`:                          false,
		`ssh -t db1 'echo x | sudo tee file > /dev/null'`: false,
		`scp a db1: && ssh -t db1 "sudo cat a && rm a"`:   false,
		`ssh root@db1 tidalctl start - < db1.bundle`:      false,
		`--via 'ssh {host} sudo' --ca-file ca.pem`:        false,
	} {
		if got := sudoCannotAsk(line); got != want {
			t.Errorf("%s: got %t, want %t", line, got, want)
		}
	}
}

func TestSSHLines_LetSudoAskForAPassword(t *testing.T) {
	for name, text := range readFiles(t, os.DirFS(root), operatorText) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		for i, line := range strings.Split(text, "\n") {
			line = strings.TrimSpace(line)
			isComment := strings.HasPrefix(line, "//")
			if strings.Contains(line, "sudo") && !isComment && sudoCannotAsk(line) {
				t.Errorf("%s:%d: use ssh -t without a pipe or redirection, so that sudo can ask for a password: %s", name, i+1, line)
			}
		}
	}
}
