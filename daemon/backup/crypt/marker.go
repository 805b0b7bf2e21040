package crypt

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/backup"
)

// marker is the file that names the recipients of a store. Its name has their id, which serves as its checksum, and keeps
// two commands that begin a store with different recipients from replacing each other's.
type marker struct {
	// ID is what a version without encryption prints when it refuses the marker as a description.
	ID         string   `json:"id"`
	Recipients []string `json:"recipients"`
}

const refusal = "this store is encrypted; use a newer tidalctl"

var (
	markerName      = regexp.MustCompile(`^(?:` + backup.EncryptedMarker + `|` + subtree + `backups/recipients-)([0-9a-f]{32})(?:\.json)?$`)
	descriptionName = regexp.MustCompile(`^backups/[0-9a-f]{32}\.json$`)
)

// markers returns the names of the marker and of its copy. Either is enough, since no file can be checked without one.
func (r *Recipients) markers() []string {
	return []string{fmt.Sprintf("%s%x.json", backup.EncryptedMarker, r.id[:16]), fmt.Sprintf("%sbackups/recipients-%x", subtree, r.id[:16])}
}

// survey is what the descriptions and markers of a store show.
type survey struct {
	markers   []string
	plain     []string // descriptions
	encrypted bool     // there are markers, or descriptions of encrypted backups
}

func look(ctx context.Context, s backup.Store) (survey, error) {
	var v survey
	for _, dir := range []string{"backups/", subtree + "backups/"} {
		all, err := s.List(ctx, dir)
		if err != nil {
			return survey{}, err
		}
		for _, e := range all {
			switch {
			case markerName.MatchString(e.Name):
				v.markers, v.encrypted = append(v.markers, e.Name), true
			case descriptionName.MatchString(e.Name):
				v.plain = append(v.plain, e.Name)
			case descriptionName.MatchString(strings.TrimPrefix(e.Name, subtree)):
				v.encrypted = true
			}
		}
	}
	return v, nil
}

// only reports whether there are no markers but those of r.
func (v survey) only(r *Recipients) bool {
	return !slices.ContainsFunc(v.markers, func(name string) bool { return !slices.Contains(r.markers(), name) })
}

// readMarker returns the recipients in a marker; nil if it is damaged or has gone.
func readMarker(ctx context.Context, s backup.Store, name string) (*Recipients, error) {
	f, err := s.Open(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(f, 2*maxKeysBytes))
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	var m marker
	if json.Unmarshal(text, &m) == nil {
		if r, err := ParseRecipients(m.Recipients); err == nil && r != nil && slices.Contains(r.markers(), name) {
			return r, nil
		}
	}
	return nil, nil
}

func writeMarker(ctx context.Context, s backup.Store, name string, r *Recipients) error {
	text, err := json.MarshalIndent(marker{refusal, r.names}, "", "  ")
	if err != nil {
		return err
	}
	if err := s.Put(ctx, name, bytes.NewReader(text), int64(len(text))); err != nil {
		return err
	}
	return s.Sync(ctx, []string{name})
}

// plainFile returns the name of a file that a command without encryption has written or is writing; empty: there is none.
func plainFile(ctx context.Context, s backup.Store) (string, error) {
	// A writer has a lock before it has other files, and until it has them.
	for _, dir := range []string{"locks/", "objects/", "log/"} {
		all, err := s.List(ctx, dir)
		if err != nil {
			return "", err
		}
		for _, e := range all {
			if strings.HasPrefix(e.Name, dir) {
				return e.Name, nil
			}
		}
	}
	return "", nil
}

// RecipientsError refuses recipients for a store that is plain, or encrypted for others. Nothing was written to the store.
type RecipientsError struct{ detail string }

func (e *RecipientsError) Error() string { return e.detail }

func notEmpty(name string) error {
	return &RecipientsError{fmt.Sprintf("the backup store is not encrypted and already contains %s, so recipients cannot be added; use an empty store, and move backups there with tidalctl backup copy --recipient", name)}
}

// mark makes an empty store an encrypted one, or repairs the markers of one. It writes before it looks, as a plain
// writer does with its lock, so of two commands that disagree at least one sees the other.
func mark(ctx context.Context, s backup.Store, m *mode) error {
	names := m.recipients.markers()
	if err := writeMarker(ctx, s, names[0], m.recipients); err != nil {
		return err
	}
	if m.empty {
		v, err := look(ctx, s)
		if err != nil {
			return err
		}
		plain, err := plainFile(ctx, s)
		if err != nil {
			return err
		}
		if plain != "" || !v.only(m.recipients) {
			return errors.Join(errChanged, s.Remove(context.WithoutCancel(ctx), names[0]))
		}
	}
	if _, ok := s.(backup.Dir); ok {
		// Version 0.1.0 saves without a look at the descriptions, but fails on a file where it wants a directory. If that
		// directory is there already, Keys.Warn tells of what gets into it.
		_ = s.Put(ctx, "objects", strings.NewReader(refusal+"\n"), int64(len(refusal)+1))
	}
	return writeMarker(ctx, s, names[1], m.recipients)
}

var errChanged = errors.New("another command started using the backup store with different recipients, or with none; run the command again")
