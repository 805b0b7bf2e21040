package load

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// maxTargets is the maximum number of sources that an alias refers to.
	maxTargets = 8
	// lookUps is the number of positions that are read concurrently.
	lookUps = 8
)

// ContentName returns the name that ByContent gives to the source of an input that starts with first.
func ContentName(first Line) string {
	return contentName(slices.Concat(sent(first.Text), []byte("\n")))
}

// contentName derives the source name for ByContent from first, the input's first line including its line
// break.
func contentName(first []byte) string {
	sum := sha256.Sum256(first)
	return "import-" + hex.EncodeToString(sum[:16])
}

// targets returns the sources that an alias refers to, the latest first. An alias is a source of empty lines whose mark is a JSON
// array of names.
func targets(alias api.Source) (names []string) {
	if json.Unmarshal([]byte(alias.Mark), &names) != nil {
		return nil
	}
	return names
}

// storeAliases points the job's aliases at its source. It runs before the first line is sent, so that Earlier
// also finds an interrupted load.
func (s *sender) storeAliases(ctx context.Context) error {
	for _, name := range s.job.Aliases {
		err := updateMark(ctx, s.client, s.retry, s.job.Collection, name, func(alias api.Source) string {
			names := targets(alias)
			if slices.Contains(names, s.stored.Name) {
				return alias.Mark
			}
			names = append([]string{s.stored.Name}, names[:min(len(names), maxTargets-1)]...)
			var mark []byte
			for ; mark == nil || len(mark) > api.MaxMarkBytes; names = names[:len(names)-1] {
				mark, _ = json.Marshal(names) // Strings can always be encoded, and one name always fits.
			}
			return string(mark)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Earlier finds a previously loaded source that is a prefix of lines, so that Run can resume under its name.
// It considers job.Source and the sources that aliases refer to, reads only as much of lines as necessary,
// and changes nothing.
//
// It returns the zero Source if no candidate has any applied lines. If some do, but none is a prefix of
// lines, it returns a *DiffersError.
func Earlier(ctx context.Context, c *client.Client, job Job, aliases []string, lines iter.Seq2[Line, error]) (api.Source, error) {
	var (
		open  []api.Source // not compared yet
		found api.Source
		other *DiffersError
		n     uint64
	)
	digest, lineBreak := sha256.New(), []byte("\n")
	for l, err := range lines {
		if err != nil {
			return api.Source{}, err
		}
		n++
		if n == 1 {
			if job.Source == ByContent {
				job.Source = ContentName(l)
			}
			open, err = candidates(ctx, c, job, aliases)
			if err != nil {
				return api.Source{}, err
			}
		}
		_, _ = digest.Write(sent(l.Text)) // A hash does not fail.
		_, _ = digest.Write(lineBreak)
		open = slices.DeleteFunc(open, func(s api.Source) bool {
			switch {
			case s.Lines != n:
				return false
			case s.Mark != hex.EncodeToString(digest.Sum(nil)):
				other = &DiffersError{Stored: s, Lines: n}
			case n > found.Lines:
				found = s
			}
			return true
		})
		if len(open) == 0 {
			break
		}
	}
	switch {
	case found.Lines > 0:
		return found, nil
	case other != nil:
		return found, other
	case len(open) > 0:
		return found, &DiffersError{Stored: open[0], Lines: n}
	}
	return found, nil
}

// candidates returns the job's source and the sources that aliases refer to, omitting any that have no
// applied lines.
func candidates(ctx context.Context, c *client.Client, job Job, aliases []string) ([]api.Source, error) {
	stored, err := readSources(ctx, c, job, aliases)
	names := []string{job.Source}
	for _, alias := range stored {
		for _, name := range targets(alias) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	if err == nil {
		stored, err = readSources(ctx, c, job, names)
	}
	return slices.DeleteFunc(stored, func(s api.Source) bool { return s.Refused >= s.Lines }), err
}

// readSources fetches the named sources, and returns them in the same order as names.
func readSources(ctx context.Context, c *client.Client, job Job, names []string) ([]api.Source, error) {
	job = job.withDefaults()
	sources := make([]api.Source, len(names))
	readers, ctx := errgroup.WithContext(ctx)
	readers.SetLimit(lookUps)
	for i, name := range names {
		readers.Go(func() error {
			return job.retrier().Do(ctx, func(ctx context.Context) (err error) {
				sources[i], err = c.StoredSource(ctx, job.Collection, name)
				return err
			})
		})
	}
	return sources, readers.Wait()
}
