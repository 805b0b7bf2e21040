package hostaccess

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// FollowMembers updates the endpoints of the contexts that use d, after a job has refreshed d. former is the
// previous member list. The directory has already been written at this point, so a failure only prints a
// note.
func (dirs Directories) FollowMembers(d *setup.Dir, former []bundle.Member) {
	before := urlsOf(former)
	after := urlsOf(d.Members)

	left := slices.DeleteFunc(slices.Clone(before), func(url string) bool { return slices.Contains(after, url) })
	joined := slices.DeleteFunc(after, func(url string) bool { return slices.Contains(before, url) })
	dirs.UpdateContexts(d, left, joined)
}

// UpdateContexts removes and adds endpoints in every context that uses d, but never leaves a context without
// endpoints. A failure only prints a note.
func (dirs Directories) UpdateContexts(d *setup.Dir, removed, added []string) {
	update := func(former []string) []string {
		endpoints := slices.DeleteFunc(slices.Clone(former), func(url string) bool { return slices.Contains(removed, url) })
		for _, url := range added {
			if !slices.Contains(endpoints, url) {
				endpoints = append(endpoints, url)
			}
		}
		if len(endpoints) == 0 {
			return former
		}
		return endpoints
	}

	list, err := dirs.Selection.List()
	for _, c := range list.Contexts {
		usesDir := c.CAFile == d.File(bundle.Authorities)
		if usesDir && !slices.Equal(update(c.Endpoints), c.Endpoints) {
			err = errors.Join(err, list.ChangeEndpoints(c.Name, update))
		}
	}
	if err != nil {
		dirs.Note(fmt.Sprintf("the context's endpoints were not updated: %v", err))
	}
}

func urlsOf(members []bundle.Member) (urls []string) {
	for _, m := range members {
		urls = append(urls, m.URL())
	}
	return urls
}
