package data

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// itemScope is the collection that a command about items or users works in.
type itemScope struct {
	*client.Collection[json.RawMessage]
	client   *client.Client
	settings api.CollectionAnswer
	source   client.Source // the member that returned the settings
}

// scopeFlag adds --collection to cmd and returns a function that opens that collection. The function reads
// the settings first, so that a wrong name or address fails immediately instead of after client.Collection's
// retries.
func scopeFlag(f *kit.Factory, cmd *cobra.Command) func(context.Context) (itemScope, error) {
	name := cmd.Flags().String("collection", "", "the collection (default \"default\")")
	f.OfferCollections().Complete(cmd, "collection")
	return func(ctx context.Context) (s itemScope, err error) {
		s.client, err = f.Connect()
		if err != nil {
			return s, err
		}
		collection := cmp.Or(*name, api.DefaultCollection)
		s.Collection = client.NewCollection[json.RawMessage](s.client, collection)
		s.settings, s.source, err = s.client.Collection(ctx, collection)
		if refused, ok := errors.AsType[*client.ProblemError](err); ok && refused.Problem.Code == api.CodeUnknownCollection {
			if all, _, unread := s.client.Collections(ctx); unread == nil {
				if near := api.Nearest(*name, kit.NamesOf(all.Collections, func(c api.CollectionSize) string { return c.Name })); len(near) > 0 {
					refused.Problem.Detail += "; did you mean: " + near[0]
				}
			}
		}
		return s, err
	}
}

// showIn sets up cmd to open the --collection, call ask, and print the resulting document.
func showIn(f *kit.Factory, cmd *cobra.Command, notDone string, ask func(context.Context, itemScope, []string) (output.Document, error)) *cobra.Command {
	open := scopeFlag(f, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return f.Show(cmd, notDone, func(_ *client.Client, ctx context.Context) (output.Document, error) {
			ctx, cancel := f.Within(ctx, client.RetryTimeout)
			defer cancel()
			s, err := open(ctx)
			if err != nil {
				return output.Document{}, err
			}
			return ask(ctx, s, args)
		})
	}
	return cmd
}

// titles returns the titles or names of the items with these ids. Items that have neither, or do not exist, are left out.
func (s itemScope) titles(ctx context.Context, ids []string) map[string]string {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	titles := map[string]string{}
	for id, attrs := range kit.ReadAttributes(ctx, s.client, s.settings.Name, ids, 8) {
		if title := words.Title(attrs); title != "" {
			titles[id] = title
		}
	}
	return titles
}

// elsewhere returns a note if the collection has no items. The usual cause is a forgotten --collection.
func (s itemScope) elsewhere(ctx context.Context) []string {
	all, _, err := s.client.Collections(ctx)
	var largest api.CollectionSize
	for _, c := range all.Collections {
		if c.Name == s.settings.Name && (c.Items > 0 || c.Indexing != nil || len(c.UnavailableShards) > 0) {
			return nil
		}
		if c.Items > largest.Items {
			largest = c
		}
	}
	switch {
	case err != nil:
		return nil
	case largest.Items == 0:
		return []string{"The collection " + s.settings.Name + " has no items."}
	}
	return []string{fmt.Sprintf("The collection %s has no items, but %s has %s: add --collection %s", s.settings.Name, largest.Name, words.Count(largest.Items), words.Quote(largest.Name))}
}
