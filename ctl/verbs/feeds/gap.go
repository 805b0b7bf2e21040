package feeds

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// isGap reports whether err means that a consumer cannot get every change after its position.
func isGap(err error) bool {
	return client.HasCode(err, api.CodeCompacted, api.CodeHistoryChanged)
}

// floorOf returns the oldest position that err says is still available. It returns "" if data was discarded,
// because resuming anywhere would leave that data in the target.
func floorOf(err error) string {
	if refused, ok := errors.AsType[*client.ProblemError](err); ok && refused.Problem.Code == api.CodeCompacted {
		return refused.Problem.Floor
	}
	return ""
}

// gapCause returns err without the member's advice, which is meant for HTTP clients.
func gapCause(err error) error {
	refused, ok := errors.AsType[*client.ProblemError](err)
	if !ok {
		return err
	}

	cause := *refused
	cause.Problem = new(*refused.Problem)
	cause.Problem.Detail = withoutHTTPAdvice(refused.Problem.Detail)
	return &cause
}

func withoutHTTPAdvice(detail string) string {
	return strings.TrimSuffix(detail, ": read the data again, with after="+api.AfterSnapshot)
}

// restartCommands returns the commands that make an expired feed usable again. floor may be empty.
func restartCommands(feed, floor string) []string {
	return withStartingPoints("tidalctl feeds rewind "+words.Quote(feed), floor)
}

// followAgainCommands returns the commands that read q's changes again. floor may be empty.
func followAgainCommands(q client.FeedQuery, floor string) []string {
	command := []string{"tidalctl feeds follow", words.Quote(q.Feed)}
	for _, name := range slices.Sorted(maps.Keys(q.Only)) {
		command = append(command, "--"+name, words.Quote(q.Only.Get(name)))
	}
	return withStartingPoints(strings.Join(command, " "), floor)
}

// withStartingPoints returns command once for starting from a snapshot, and once for accepting the gap up to floor.
func withStartingPoints(command, floor string) []string {
	commands := []string{command + " --after " + api.AfterSnapshot}
	if floor != "" {
		commands = append(commands, command+" --after "+words.Quote(floor)+"  # only if the missing changes do not matter")
	}
	return commands
}
