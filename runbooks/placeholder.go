package runbooks

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// leaderNow is the only placeholder that is resolved when its step starts. The others are resolved at the
// start of the drill, so that a later step can restart the {leader} that an earlier step killed.
const leaderNow = "leader-now"

// placeholders returns the names of all placeholders.
func placeholders() []string {
	members := []string{"leader", "follower", "non-voter", leaderNow}
	for i := 1; i < MaxLocalMembers; i++ {
		members = append(members, "follower"+strconv.Itoa(i))
	}
	for i := 1; i <= MaxLocalNonVoters; i++ {
		members = append(members, "non-voter"+strconv.Itoa(i))
	}
	all := append(slices.Clone(members), "minority", "duration")
	for _, m := range members {
		all = append(all, m+".host", m+".url")
	}
	return all
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }

func isWord(r rune) bool {
	return isLetter(r) || '0' <= r && r <= '9' || strings.ContainsRune("._-", r)
}

// replace replaces each {word} in text by its value. It leaves the braces of other languages alone: ${HOME}, %{http_code},
// {{end}}, {a,b} and JSON. \{word} becomes {word}.
func replace(text string, value func(name string) (string, error)) (string, error) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, "{")
		if !found {
			return out.String() + text, nil
		}
		end := strings.IndexFunc(after, func(r rune) bool { return !isWord(r) })
		if end <= 0 || after[end] != '}' || !isLetter(rune(after[0])) {
			out.WriteString(before + "{")
			text = after
			continue
		}
		name := after[:end]
		doubled := before == "" && strings.HasSuffix(out.String(), "{")
		switch {
		case doubled && slices.Contains(placeholders(), name):
			return "", fmt.Errorf("{{%s}}: a placeholder has single braces: {%[1]s}", name)
		case doubled, strings.HasSuffix(before, "$"), strings.HasSuffix(before, "%"):
			out.WriteString(before + "{" + name + "}")
		case strings.HasSuffix(before, `\`):
			out.WriteString(strings.TrimSuffix(before, `\`) + "{" + name + "}")
		default:
			v, err := value(name)
			if err != nil {
				return "", err
			}
			out.WriteString(before + v)
		}
		text = after[end+1:]
	}
}

// Sample substitutes a sample value for each placeholder in text, so that it can be validated without a
// cluster. It returns an error for an unknown placeholder.
func Sample(text string) (string, error) {
	return replace(text, func(name string) (string, error) {
		switch {
		case name == "duration":
			return "20s", nil
		case !slices.Contains(placeholders(), name):
			return "", unknownPlaceholder(name)
		case strings.HasSuffix(name, ".url"):
			return "http://member.invalid", nil
		}
		return name, nil
	})
}

// CheckMembers returns an error if a step uses a placeholder that cannot be resolved in a cluster with the
// given numbers of voters and non-voters.
func (f File) CheckMembers(voters, nonVoters int) error {
	var s api.Status
	for i := range voters + nonVoters {
		m := api.Region{Name: "member", Role: api.RoleVoter, IsLeader: i == 0}
		if i >= voters {
			m.Role = api.RoleNonVoter
		}
		s.Regions = append(s.Regions, m)
	}
	v := values{began: s, now: s}
	for _, step := range f.Steps {
		_, err := replace(step.Command+" "+step.Undo+" "+strings.Join(step.Until, " "), func(name string) (string, error) {
			if name == "duration" || name == "minority" {
				return "", nil
			}
			return v.of(name)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func unknownPlaceholder(name string) error {
	if near := api.Nearest(name, placeholders()); len(near) > 0 {
		return fmt.Errorf("unknown placeholder {%s}; did you mean {%s}?", name, near[0])
	}
	return fmt.Errorf(`unknown placeholder {%s}; use {leader}, {follower}, {follower2}, {minority}, {non-voter}, {leader-now} or {duration}; write \{%[1]s} for the literal text`, name)
}

// uses reports whether the step contains a placeholder for member.
func (s Step) uses(member string) bool {
	return strings.Contains(s.Command+s.Undo+strings.Join(s.Until, " "), "{"+member)
}

// values resolves a step's placeholders.
type values struct {
	began, now api.Status
	duration   time.Duration // 0 outside a step
	tls        bool
}

// step fills in the commands and the conditions. The name keeps its placeholders, so that two runs have the same steps.
func (v values) step(s Step) (_ Step, err error) {
	s.Command, err = replace(s.Command, v.of)
	if err != nil {
		return s, err
	}
	s.Undo, err = replace(s.Undo, v.of)
	if err != nil {
		return s, err
	}
	s.Until = slices.Clone(s.Until)
	for i, c := range s.Until {
		s.Until[i], err = replace(c, v.of)
		if err != nil {
			return s, err
		}
		// Every other condition with a mistyped name fails. This one would always hold.
		name, negated := strings.CutPrefix(s.Until[i], "leader!=")
		if negated && !slices.ContainsFunc(v.now.Regions, func(m api.Region) bool { return m.Name == name }) {
			return s, fmt.Errorf("%s: the cluster has no member %q", c, name)
		}
	}
	return s, nil
}

func (v values) of(name string) (string, error) {
	if !slices.Contains(placeholders(), name) {
		return "", unknownPlaceholder(name)
	}
	value, err := v.lookUp(name)
	if err == nil {
		err = plainText(value)
	}
	if err != nil {
		return "", fmt.Errorf("{%s}: %w", name, err)
	}
	return value, nil
}

func (v values) lookUp(name string) (string, error) {
	switch name {
	case "duration":
		if v.duration == 0 {
			return "", errors.New("only a step has a duration")
		}
		return durationText(v.duration), nil
	case "minority":
		_, followers, err := roster(v.began)
		if err != nil {
			return "", err
		}
		var names []string
		for _, m := range followers[:min(len(followers), v.began.Quorum.Spare)] {
			names = append(names, m.Name)
		}
		return strings.Join(names, ","), nil
	}
	who, property, _ := strings.Cut(name, ".")
	m, err := v.member(who)
	switch property {
	case "host":
		return hostOf(m), err
	case "url":
		if strings.Contains(m.HTTPAddr, "://") {
			return m.HTTPAddr, err
		}
		if v.tls {
			return "https://" + m.HTTPAddr, err
		}
		return "http://" + m.HTTPAddr, err
	}
	return m.Name, err
}

// member returns the member that who refers to. who is a placeholder name without a suffix such as .host.
func (v values) member(who string) (api.Region, error) {
	s, kind := v.began, strings.TrimRight(who, "0123456789")
	if who == leaderNow {
		s, kind = v.now, "leader"
	}
	var fitting []api.Region
	for _, m := range s.Regions {
		if kind == "leader" && m.IsLeader || kind == "follower" && !m.IsLeader && m.Role == api.RoleVoter || kind == nonVoter && m.Role == api.RoleNonVoter {
			fitting = append(fitting, m)
		}
	}
	n, err := strconv.Atoi(strings.TrimPrefix(who, kind))
	if err != nil {
		n = 1
	}
	switch {
	case len(fitting) == 0:
		return api.Region{}, errors.New("the cluster has no " + kind)
	case len(fitting) < n:
		return api.Region{}, fmt.Errorf("it needs %d %ss, and the cluster has %d", n, kind, len(fitting))
	}
	return fitting[n-1], nil
}

func hostOf(m api.Region) string {
	host, _, err := net.SplitHostPort(m.HTTPAddr)
	if err != nil {
		return m.HTTPAddr
	}
	return host
}

// plainText rejects a value from the cluster that a shell or a program could interpret as syntax or as a
// flag. Quoting is not enough, because commands such as ssh pass their arguments to a second shell.
func plainText(value string) error {
	if strings.HasPrefix(value, "-") || strings.ContainsFunc(value, func(r rune) bool { return !isWord(r) && !strings.ContainsRune(":,/[]%", r) }) {
		return fmt.Errorf("%q cannot be substituted into a command, because a shell would not treat it as plain text", value)
	}
	return nil
}
