//go:build soak

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// The requests on each page can be pasted, from the first line to the last, into a new cluster of `tidald dev`.
func TestSoak_DocumentedRequests(t *testing.T) {
	binary := Binary(t)
	pages := testenv.Manual(t, "../..")
	found := 0
	for _, page := range append(pages, "../../README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		requests := documented(string(text))
		// The requests of containers.md go to the container that it starts.
		if len(requests) == 0 || filepath.Base(page) == "containers.md" {
			continue
		}
		found += len(requests)
		t.Run(filepath.Base(page), func(t *testing.T) {
			c := Start(t, binary, Options{Args: []string{"--empty=false"}})
			for _, r := range requests {
				line := r.line
				for i, m := range c.Members {
					line = strings.ReplaceAll(line, fmt.Sprintf("localhost:950%d", i+1), strings.TrimPrefix(m.HTTP, "http://"))
				}
				out, err := exec.CommandContext(t.Context(), "sh", "-c", "curl() { command curl -sS --fail-with-body --max-time 2 \"$@\"; }\n"+line).CombinedOutput()
				if refused := err != nil && err.Error() != "exit status 28"; refused != r.refused { // 28: a stream that goes on
					t.Errorf("%s\n%v, want a refusal: %t\n%.400s", line, err, r.refused, out)
				}
			}
		})
	}
	if found < 30 {
		t.Errorf("%d requests were found, want at least 30", found)
	}
}

// request is one command that a page prints.
type request struct {
	line    string
	refused bool // the page prints an error below it
}

// documented returns the requests in the code blocks of a page. It leaves out those with a part that a reader fills in.
func documented(page string) (all []request) {
	fill := regexp.MustCompile(`…|OTHER|KEY|7f3a91c2`)
	var line string // of several lines, until its quotes and pipes are complete
	code := false
	for text := range strings.Lines(page) {
		text = strings.TrimSuffix(text, "\n")
		command := strings.TrimPrefix(text, "$ ")
		switch {
		case strings.HasPrefix(text, "```"):
			code = !code
			continue
		case !code:
			continue
		case line != "":
			line += "\n" + text
		case strings.HasPrefix(command, "curl ") || strings.HasPrefix(command, "printf "):
			line = command
		case strings.HasPrefix(text, `{"code":`) && len(all) > 0:
			all[len(all)-1].refused = true
		}
		if line == "" || strings.Count(line, "'")%2 == 1 || strings.HasSuffix(line, "|") || strings.HasSuffix(line, `\`) {
			continue
		}
		if strings.Contains(line, "curl ") && !fill.MatchString(line) { // A printf may also feed another program.
			all = append(all, request{line: line})
		}
		line = ""
	}
	return all
}
