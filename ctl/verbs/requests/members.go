package requests

import (
	"context"
	"errors"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// placesOf returns the members with these names, or all if there are no names.
func placesOf(ctx context.Context, c *client.Client, names []string) ([]client.Place, error) {
	places, err := c.Places(ctx)
	if err != nil || len(names) == 0 {
		return places, err
	}
	known := kit.NamesOf(places, func(p client.Place) string { return p.Member })
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, &cmderr.NotFoundError{Kind: "member", Name: name, Nearest: api.Nearest(name, known), Try: []string{"tidalctl members list"}}
		}
	}
	return slices.DeleteFunc(places, func(p client.Place) bool { return !slices.Contains(names, p.Member) }), nil
}

// worse chooses between first and err as the error to show if no member can be read. It keeps the first error
// response, which is more informative than a connection failure.
func worse(first, err error) error {
	if _, down := errors.AsType[*client.UnreachableError](first); first != nil && !down {
		return first
	}
	return err
}
