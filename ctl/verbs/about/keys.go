package about

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// NewKeysCmd returns the "tidalctl keys" command. changes are the subcommands that modify the hosts.
func NewKeysCmd(f *kit.Factory, changes ...*cobra.Command) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "keys",
		Short: "List, issue and revoke API keys, and sign scoped tokens",
		Long: `List the keys that the members use, issue or revoke an API key on all hosts, or sign a scoped
token. "new" and "former" only print a line for a key file. Like "scope", they work offline.`,
		Example: "  tidalctl keys list\n  tidalctl keys issue shop --roles search,signal\n  tidalctl keys scope --from prod/keys/shop.key --name shop --collection films --user ann",
	}, append(changes, newKeysListCmd(f), newKeysNewCmd(f), newKeysFormerCmd(f), newKeysScopeCmd(f))...)
}

// newKey is a line of the key file.
type newKey struct {
	Name        string   `json:"name"`
	Roles       []string `json:"roles"`                 // as in the key file: ROLE, or ROLE:COLLECTION for a limited key
	Collections []string `json:"collections,omitempty"` // omitted if the key may use all
	Key         string   `json:"key"`
}

func newKeysNewCmd(f *kit.Factory) *cobra.Command {
	f.Prints("key", "A new API key: keys new.", newKey{})
	var flags kit.KeyFlags
	cmd := &cobra.Command{
		Use:   "new NAME --roles LIST",
		Short: "Generate an API key and print its line for the key file",
		Long: `Generate a random API key and print it on one line with its name and roles. Append the line
to auth.key_file on every member. A file containing just that line also works as a
--token-file. The command itself stores nothing.

With --collections, the key can use only those collections. A key with only the search role
is a public key for web pages: its secret starts with public_, and cannot sign a token for a user.

If you set up the cluster with "tidalctl init", use "tidalctl keys issue" to generate and
install a key in one step.`,
		Example: "  (umask 077; tidalctl keys new shop --roles search,signal > shop.key)\n  tidalctl keys new gateway --roles read,write\n" +
			"  tidalctl keys new blog --roles read,write --collections posts,comments",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(_ *cobra.Command, args []string) error {
			key, err := flags.Key(args[0])
			if err != nil {
				return err
			}

			k := newKey{Name: key.Name, Roles: key.Grants(), Collections: key.Collections, Key: setup.NewAPIKeyFor(key.Roles)}
			return printSecret(f, "key", k, k.Name+" "+strings.Join(k.Roles, ",")+" "+k.Key)
		},
	}
	flags.AddTo(f, cmd)
	return cmd
}

// scopedToken is a signed token and its expiry time.
type scopedToken struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

func newKeysScopeCmd(f *kit.Factory) *cobra.Command {
	f.Prints("token", "A scoped token: keys scope.", scopedToken{})
	var scope api.Scope
	var file, name string
	var lasts time.Duration
	cmd := &cobra.Command{
		Use:   "scope --from FILE --collection LIST",
		Short: "Sign a scoped token with restricted access to the data",
		Long: `Sign a scoped token (a JWT, also known as a tenant token) that a browser can send instead of
an API key. The token can search the given collections and read their feeds on behalf of one
user. If the signing key has the signal role, the token can also send that user's signals.
FILE is either the output of "keys new" or the members' key file.`,
		Example: "  tidalctl keys scope --from shop.key --collection films --user ann\n" +
			"  tidalctl keys scope --from api.keys --name shop --collection films --filter 'rating:7..' --attributes title,year",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" || len(scope.Collections) == 0 {
				return kit.BadArgument("a token needs --from FILE and --collection LIST")
			}
			if lasts < time.Second {
				return kit.BadArgument(fmt.Sprintf("--for is %v; a token must be valid for at least 1s", lasts))
			}
			// An unset variable in a script must not produce an unrestricted token.
			if cmd.Flags().Changed("filter") && strings.TrimSpace(scope.Filter) == "" {
				return kit.BadArgument("--filter is empty; leave it out if the token may see every item")
			}
			if cmd.Flags().Changed("signals") && scope.Signals == nil {
				scope.Signals = []string{}
			}
			if cmd.Flags().Changed("attributes") && scope.Attributes == nil {
				scope.Attributes = []string{}
			}
			text, err := keyfile.Read(file, keyfile.MaxBytes)
			if err != nil {
				return kit.BadArgument("--from: " + err.Error())
			}
			signer, key, err := signingKey(text, name)
			if err != nil {
				return kit.BadArgument(fmt.Sprintf("--from %s: %v", file, err))
			}
			t := scopedToken{Expires: time.Now().Add(lasts).Truncate(time.Second).UTC()}
			t.Token, err = client.ScopedToken(signer, key, scope, t.Expires)
			if err != nil {
				return kit.BadArgument(err.Error())
			}
			return printSecret(f, "token", t, t.Token)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&file, "from", "", "read the signing key from this `FILE`")
	flags.StringVar(&name, "name", "", "the signing key's `NAME`, if the file contains several keys")
	flags.StringSliceVar(&scope.Collections, "collection", nil, "the `LIST` of collections that the token may use")
	flags.StringVar(&scope.User, "user", "", "the `ID` of the user that the token acts for")
	kit.FilterFlag(flags, &scope.Filter, "restrict the token to items that match these `CONDITIONS`")
	flags.StringSliceVar(&scope.Signals, "signals", nil, "the `LIST` of signal types that the token may send (default: all)")
	flags.StringSliceVar(&scope.Attributes, "attributes", nil, "the `LIST` of attributes that the token may read (default: all)")
	flags.DurationVar(&lasts, "for", time.Hour, "how long the token is valid")
	kit.FlagFiles(cmd, "from")
	f.OfferCollections().CompleteList(cmd, ",", "collection")
	return cmd
}

// signingKey finds the key called name in text, the contents of a key file. name may be empty if the file has
// exactly one named key, and is required if it holds a bare secret. Errors never include a secret.
func signingKey(text []byte, name string) (signer, key string, err error) {
	keys := map[string]string{}
	for _, line := range keyfile.Lines(text) {
		switch fields := strings.Fields(line); {
		case len(fields) == 3 && auth.IsKeyName(fields[0]):
			keys[fields[0]] = fields[2]
		case len(fields) == 1 && strings.TrimSpace(string(text)) == fields[0]:
			if name == "" {
				return "", "", errors.New("the file contains an unnamed key; pass its name from the members' key file with --name")
			}
			return name, fields[0], nil
		}
	}
	names := slices.Sorted(maps.Keys(keys))
	if name == "" && len(names) == 1 {
		name = names[0]
	}
	switch key, ok := keys[name]; {
	case ok:
		return name, key, nil
	case len(names) == 0:
		return "", "", errors.New("the file has no line of the form NAME ROLES KEY")
	}
	return "", "", fmt.Errorf("choose one of its keys with --name: %s", strings.Join(names, ", "))
}

// printSecret prints a line that is meant for a file or a variable.
func printSecret(f *kit.Factory, kind string, value any, line string) error {
	return f.Finish(output.Document{Kind: kind, Value: value, Names: []string{line}, View: func(bool) output.View { return output.View{Headline: line} }})
}
