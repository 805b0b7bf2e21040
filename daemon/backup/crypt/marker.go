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

// marker is the file that lists a store's recipients. Its name contains their id, which serves as a checksum
// and prevents two commands that initialize a store with different recipients from overwriting each other's
// markers.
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

// survey summarizes the descriptions and markers in a store.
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

// only reports whether all markers belong to r.
func (v survey) only(r *Recipients) bool {
	return !slices.ContainsFunc(v.markers, func(name string) bool { return !slices.Contains(r.markers(), name) })
}

// readMarker returns the recipients in a marker, or nil if it is corrupt or missing.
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

// plainFile returns the name of any file that was written without encryption, or "" if there is none.
func plainFile(ctx context.Context, s backup.Store) (string, error) {
	// Check locks first: a writer holds its lock from before it writes other files until they exist.
	for _, dir := range []string{"locks/", "objects/", "log/", "erasures/"} {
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

// RecipientsError reports that recipients were given for a store that is unencrypted, or encrypted for
// different recipients. Nothing was written.
type RecipientsError struct{ detail string }

func (e *RecipientsError) Error() string { return e.detail }

func notEmpty(name string) error {
	return &RecipientsError{fmt.Sprintf("the backup store is not encrypted and already contains %s, so recipients cannot be added; use an empty store, and move backups there with tidalctl backup copy --recipient", name)}
}

// mark marks an empty store as encrypted, or repairs an encrypted store's markers. It writes before it checks
// for conflicts, as an unencrypted writer does with its lock, so at least one of two conflicting commands
// sees the other.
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
		// Version 0.1.0 saves without reading the descriptions, but fails if it finds a file where it expects
		// a directory. If the directory already exists, Keys.Warn reports anything saved there.
		_ = s.Put(ctx, "objects", strings.NewReader(refusal+"\n"), int64(len(refusal)+1))
	}
	return writeMarker(ctx, s, names[1], m.recipients)
}

var errChanged = errors.New("another command started using the backup store with different recipients, or with none; run the command again")
