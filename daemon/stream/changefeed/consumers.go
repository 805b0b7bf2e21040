package changefeed

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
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
	log, err := s.look()
	if err != nil {
		return api.FeedSettings{}, err
	}
	defer func() { _ = log.view.Close() }()

	f, err := find(log.view, name)
	return f.FeedSettings, err
}

// MayCheckpoint returns nil if the API key keyName may save the named feed's checkpoint. keyName is empty for
// a request without a key. Otherwise it returns a not_allowed problem, or a *NotFoundError if the feed does
// not exist.
func (s *Source) MayCheckpoint(name, keyName string) error {
	f, err := s.Settings(name)
	if err != nil || len(f.Consumers) == 0 || slices.Contains(f.Consumers, keyName) {
		return err
	}
	has := "the request has the key " + keyName
	if keyName == "" {
		has = "the member that received the request has no API keys"
	}
	return api.NewProblem(api.CodeNotAllowed, fmt.Sprintf("only the keys %s may move the checkpoint of the feed %q; %s", strings.Join(f.Consumers, ", "), name, has))
}
