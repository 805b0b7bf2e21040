package stores

import (
	"errors"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/bucket"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// Parse parses a store argument, reporting mistakes as usage errors.
func Parse(text string) (place.Place, error) {
	p, err := place.Here("").Parse(text)
	if mistake, ok := errors.AsType[*place.MistakeError](err); ok {
		return p, kit.BadArgument(mistake.Error(), "tidalctl backup --help")
	}
	return p, err
}

// Name returns the name under which the members record a store.
func Name(text string) string {
	parsed, err := Parse(text)
	if err != nil {
		return text
	}
	return strings.TrimRight(parsed.String(), "/")
}

// OpenRoot opens a directory or bucket directly, without the encryption layer.
func OpenRoot(text string) (backup.Store, error) {
	p, err := Parse(text)
	switch {
	case err != nil:
		return nil, err
	case p.Bucket != "":
		return bucket.Open(p.Bucket)
	}
	return backup.Dir{Path: p.Dir}, nil
}
