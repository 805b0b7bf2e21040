package main

import (
	"fmt"
	"strings"
	"time"
)

// step is one line of a script, consisting of a verb and its argument:
//
//	wait TEXT    wait until TEXT appears on the screen
//	skip 20s     wait without recording
//	show 2s      wait while recording
//	press KEY    press a key: a character, enter, esc, tab, up or down
//	type TEXT    type TEXT one character at a time
//	confirm      type the name that a confirmation dialog asks for, if any
//	join NAME    start another member and join it to the cluster
//	hold 3s      extend the last frame
//
// Recording starts at the first show.
type step struct {
	verb, text string
	duration   time.Duration
}

var namedKeys = map[string]string{"enter": "\r", "esc": "\x1b", "tab": "\t", "up": "\x1b[A", "down": "\x1b[B"}

func parseScript(text string) ([]step, error) {
	var steps []step
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		var s step
		s.verb, s.text, _ = strings.Cut(line, " ")
		switch s.verb {
		case "skip", "show", "hold":
			var err error
			s.duration, err = time.ParseDuration(s.text)
			if err != nil || s.duration <= 0 {
				return nil, fmt.Errorf("line %d: %s %q: want a duration such as 2s", i+1, s.verb, s.text)
			}
		case "press":
			if key, ok := namedKeys[s.text]; ok {
				s.text = key
			} else if len([]rune(s.text)) != 1 {
				return nil, fmt.Errorf("line %d: unknown key %q; use a character, enter, esc, tab, up or down", i+1, s.text)
			}
		case "wait", "type", "join":
			if s.text == "" {
				return nil, fmt.Errorf("line %d: %s needs a text", i+1, s.verb)
			}
		case "confirm":
		default:
			return nil, fmt.Errorf("line %d: unknown step %q; use wait, skip, show, press, type, confirm, join or hold", i+1, s.verb)
		}
		steps = append(steps, s)
	}
	return steps, nil
}
