package data

import (
	"cmp"
	"context"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// WithAnonymizer calls use with a function that removes a deleted user from a signal without a timestamp. That function
// reads this member's state, and is only valid during the call.
func (d *Data) WithAnonymizer(ctx context.Context, use func(anonymize func(*command.Signal)) error) error {
	_, err := d.read(ctx, Read{}, func(view *state.View, _ int64) error {
		schemas, err := apply.LoadSchemas(view)
		if err != nil {
			return err
		}

		var failed error
		isDeleted := map[[2]string]bool{} // by collection and user
		err = use(func(s *command.Signal) {
			c := schemas[cmp.Or(s.Collection, command.DefaultCollection)]
			if c == nil || s.User == "" || s.At != 0 {
				return
			}

			key := [2]string{c.Name, s.User}
			if _, checked := isDeleted[key]; !checked {
				stamp, err := entity.DeletedAt(view, c, s.User)
				failed = cmp.Or(failed, err)
				isDeleted[key] = stamp != 0
			}
			if isDeleted[key] {
				s.User = ""
			}
		})
		return cmp.Or(err, failed)
	})
	return err
}
