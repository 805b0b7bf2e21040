package changefeed

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/state"
)

// checkConsumers returns an error if there are too many names, or if any is not a valid API key name.
func checkConsumers(names []string) error {
	if len(names) > api.MaxConsumers {
		return api.BadField("consumers", "has %d names, limit %d", len(names), api.MaxConsumers).Exceeds(float64(len(names)), api.MaxConsumers, "names")
	}
	for i, name := range names {
		if !auth.IsKeyName(name) { // Do not echo it, in case it is the secret.
			return api.BadField(fmt.Sprintf("consumers[%d]", i), "is not the name of an API key, which is the first word of its line in the key file")
		}
	}
	return nil
}

// Settings returns the named feed's settings, or a *NotFoundError if it does not exist.
func (s *Source) Settings(name string) (api.FeedSettings, error) {
	f, err := s.lookUp(name)
	return f.FeedSettings, err
}

// lookUp returns the named feed as it is stored, without its state and lag.
func (s *Source) lookUp(name string) (api.Feed, error) {
	log, err := s.look()
	if err != nil {
		return api.Feed{}, err
	}
	defer func() { _ = log.view.Close() }()

	return find(log.view, name)
}

// MayCheckpoint returns nil if the API key keyName may save the named feed's checkpoint. keyName is empty for
// a request without a key. Otherwise it returns a not_allowed problem, or a *NotFoundError if the feed does
// not exist.
func (s *Source) MayCheckpoint(name, keyName string) error {
	f, err := s.lookUp(name)
	if err != nil {
		return err
	}
	if len(f.Consumers) == 0 {
		return checkClaim(f, keyName)
	}
	if slices.Contains(f.Consumers, keyName) {
		return nil
	}

	has := "the request has the key " + keyName
	if keyName == "" {
		has = "the member that received the request has no API keys"
	}
	return api.NewProblem(api.CodeNotAllowed, fmt.Sprintf("only the keys %s may move the checkpoint of the feed %q; %s", strings.Join(f.Consumers, ", "), name, has))
}

// checkClaim returns an error if an API key other than keyName has claimed f. A member without API keys cannot
// tell its clients apart, so it ignores a claim, such as one in a restored backup.
func checkClaim(f api.Feed, keyName string) error {
	if f.ClaimedBy == "" || keyName == "" || keyName == f.ClaimedBy {
		return nil
	}

	successor := keyName
	if !auth.IsKeyName(keyName) { // A key without a name cannot be listed, but can claim a feed that was released.
		successor = ""
	}

	const format = "the key %[1]s has claimed the feed %[2]q, so the key %[3]s may not move its checkpoint; " +
		"create another feed, or hand this one over with tidalctl feeds create %[2]q --consumer=%[4]s"
	return api.NewProblem(api.CodeNotAllowed, fmt.Sprintf(format, f.ClaimedBy, f.Name, keyName, successor))
}

// claims reports whether the API key keyName becomes the only consumer of f by storing c. A checkpoint that has
// only an epoch claims nothing, because members of the last release send one for every reader of a rewound feed.
func claims(f api.Feed, keyName string, c api.Checkpoint) bool {
	hasConsumer := len(f.Consumers) > 0 || f.ClaimedBy != ""
	reportsProgress := c.After != "" || c.Error != ""
	return keyName != "" && !hasConsumer && reportsProgress
}

// releaseClaim adds the record to b that ends the claim on the named feed, and keeps its checkpoint.
func releaseClaim(b *command.Builder, view *state.View, name string) error {
	p, err := progressOf(view, name)
	if err != nil {
		return err
	}

	p.ClaimedBy = ""
	add(b, checkpoints, name, p)
	return nil
}
