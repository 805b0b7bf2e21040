package data

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newItemsSetCmd(f *kit.Factory) *cobra.Command {
	var unset []string
	var replace, yes bool
	cmd := &cobra.Command{
		Use:   "set ITEM [NAME=VALUE...]",
		Short: "Update an item's attributes",
		Long: `Update the given attributes of an item and leave the rest unchanged (a partial update). A
VALUE is parsed as JSON if possible, and otherwise stored as a string: 1995 is a number, but
007 and '"1995"' are strings. An attribute that the collection declares as a string is always
stored as one. An object is merged into the existing object, and null removes a field from it.

The item must already exist, unless you pass --replace. That creates or replaces the item (an
upsert), leaving it with only the given attributes.`,
		Example: `  tidalctl items set m0369 rating=8.1 'genre=["Drama","Crime"]'
  tidalctl items set m0369 --unset director --yes
  tidalctl items set heat title=Heat year=1995 --replace`,
		Annotations: ctl.ImpactChange.Annotation(),
		Args:        cobra.MinimumNArgs(1),
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&unset, "unset", nil, "remove the attribute with this `name`; may be repeated")
	flags.BoolVar(&replace, "replace", false, "create the item, or replace all its attributes")
	flags.BoolVar(&yes, "yes", false, "skip the confirmation prompt")
	cmd.MarkFlagsMutuallyExclusive("unset", "replace")
	open := scopeFlag(f, cmd)
	plan := func(ctx context.Context, args []string) (c itemChange, err error) {
		if len(args) == 1 && len(unset) == 0 && !replace {
			return c, kit.BadArgument("there is nothing to change; give NAME=VALUE or --unset NAME", "tidalctl items set --help")
		}
		c = itemChange{id: args[0], replace: replace}
		c.itemScope, err = open(ctx)
		if err == nil {
			c.attrs, err = parseAssignments(args[1:], unset, c.settings.Attributes)
		}
		return c, err
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, notDone := cmd.Context(), "the item "+args[0]+" was not changed"
		c, err := plan(ctx, args)
		if err == nil {
			err = f.Confirm(ctx, yes, "Change the item?", ctl.Lines(c.describe("will")+"."))
		}
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		ctx, cancel := f.Within(ctx, client.RetryTimeout)
		defer cancel()
		written, err := c.apply(ctx)
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		d, err := c.itemDocument(ctx, c.id, written.Index)
		if err != nil { // The write succeeded, so do not fail the command.
			f.Note("the item " + c.id + " was changed, but could not be read afterwards: " + err.Error())
			return nil
		}
		return f.Finish(d)
	}
	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		c, err := plan(ctx, args)
		if err == nil {
			err = c.check(ctx)
		}
		return []api.Check{kit.Effect("%s", c.describe("would"))}, err
	})
}

// parseAssignments parses NAME=VALUE arguments into attributes, and sets the names in unset to null. declared
// maps attribute names to their declared types.
func parseAssignments(args, unset []string, declared map[string]string) (map[string]json.RawMessage, error) {
	attrs := map[string]json.RawMessage{}
	for _, name := range unset {
		attrs[name] = json.RawMessage("null")
	}
	for _, arg := range args {
		name, value, ok := strings.Cut(arg, "=")
		switch {
		case !ok || name == "" || !utf8.ValidString(arg):
			return nil, kit.BadArgument(fmt.Sprintf("%q is not NAME=VALUE in UTF-8", api.Shortened(arg)), "tidalctl items set --help")
		case attrs[name] != nil:
			return nil, kit.BadArgument(fmt.Sprintf("the attribute %q is given twice", name))
		case json.Valid([]byte(value)) && (declared[name] != "string" || value[0] == '"'):
			attrs[name] = json.RawMessage(strings.TrimSpace(value))
		default:
			attrs[name], _ = json.Marshal(value) // Marshalling a string cannot fail.
		}
	}
	return attrs, nil
}

// itemChange is a partial update or a replacement of an item.
type itemChange struct {
	itemScope
	id      string
	attrs   map[string]json.RawMessage
	replace bool
}

// describe returns a sentence about c with an auxiliary verb such as "would".
func (c itemChange) describe(verb string) string {
	changes := kit.NamesOf(slices.Sorted(maps.Keys(c.attrs)), func(name string) string {
		if string(c.attrs[name]) == "null" {
			return "no " + name
		}
		return name + "=" + api.Shortened(string(c.attrs[name]))
	})
	others := "keep its other attributes"
	if c.replace {
		changes, others = append(changes, "no other attribute"), "be created if it is missing"
	}
	return fmt.Sprintf("the item %s in %s %s have %s, and %s", c.id, c.settings.Name, verb, strings.Join(changes, ", "), others)
}

// check returns the error that the server would return for an unauthorized key, a missing item or a value of
// the wrong type.
func (c itemChange) check(ctx context.Context) error {
	found, err := c.DeleteItems(ctx, api.DeletionRequest{IDs: []string{c.id}, DryRun: true}) // Like the write, this needs the write role and a leader.
	if err != nil {
		return err
	}
	if found.Matched == 0 && !c.replace {
		return kit.Refusal(c.source, api.NewProblem(api.CodeNotFound, fmt.Sprintf("there is no item %q", c.id)))
	}
	for name, value := range c.attrs {
		var of any // a pointer to the declared type; null also unmarshals into it
		declared := c.settings.Attributes[name]
		switch declared {
		case "string":
			of = new(string)
		case "number":
			of = new(float64)
		case "bool":
			of = new(bool)
		case "strings":
			of = new([]string)
		}
		if of != nil && json.Unmarshal(value, of) != nil {
			return kit.Refusal(c.source, api.NewProblem(api.CodeAttributeMismatch, fmt.Sprintf("attribute %q is not of type %s", name, declared)))
		}
	}
	return nil
}

func (c itemChange) apply(ctx context.Context) (client.Written, error) {
	if !c.replace {
		return c.PatchItem(ctx, c.id, c.attrs)
	}
	type attrs = map[string]json.RawMessage
	written, err := client.NewCollection[attrs](c.client, c.settings.Name).PutItems(ctx, []client.Item[attrs]{{ID: c.id, Attrs: c.attrs}})
	if refused, ok := errors.AsType[*client.RefusedError](err); ok {
		err = kit.Refusal(c.source, api.NewProblem(refused.Refused[0].Code, refused.Refused[0].Detail))
	}
	return written, err
}
