package feeds

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// checkNewConsumers refuses to add a name to a feed's current consumers if no member has an API key with that name,
// because a misspelled name would lock the real consumer out.
func checkNewConsumers(ctx context.Context, c *client.Client, current, given []string) error {
	added := slices.DeleteFunc(slices.Clone(given), func(name string) bool { return slices.Contains(current, name) })
	if len(added) == 0 {
		return nil
	}

	setups, err := c.Setups(ctx)
	if err != nil {
		return err
	}
	return checkKeysExist(added, setups)
}

// checkKeysExist returns an error unless each name belongs to an API key on some member. One member is enough,
// because key files differ while a new key is being installed.
func checkKeysExist(names []string, setups []client.MemberSetup) error {
	hasReported := func(s client.MemberSetup) bool { return s.Err == nil }
	if len(setups) > 0 && !slices.ContainsFunc(setups, hasReported) {
		return setups[0].Err
	}

	var keys []api.APIKey
	for _, s := range setups {
		keys = append(keys, s.APIKeys...)
	}

	for _, name := range names {
		if !auth.IsKeyName(name) { // Do not echo it, in case it is the secret.
			return kit.BadArgument("--consumer takes the name of an API key, which is the first word of its line in the key file", "tidalctl keys list")
		}

		hasName := func(key api.APIKey) bool {
			own, _ := auth.CutKeySuffix(key.Name)
			return own == name
		}
		if !slices.ContainsFunc(keys, hasName) {
			return kit.BadArgument(fmt.Sprintf("--consumer: no reachable member has an API key named %q; correct the name, or add the key first", name), "tidalctl keys list")
		}
	}
	return nil
}
