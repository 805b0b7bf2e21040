package onhost

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

// maxSendBytes limits the content in one response, so that its JSON stays within a command's output limit.
const maxSendBytes = 32 << 20

// copyBackup ensures that the host has an intact copy that the member can read.
func (h Host) copyBackup(ctx context.Context, request restoration.Request) error {
	if err := h.Disk.makeDir(h.Disk.copies()); err != nil {
		return err
	}
	lock, err := lockDir(ctx, h.Disk.copies())
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // Nothing was written to it.

	p := request.Plan
	dir := h.Disk.copyOf(p)
	if h.Backups.Verify(ctx, dir, p.Point) != nil {
		if err := h.Backups.Copy(ctx, p.Pinned(), request.Identity, dir); err != nil {
			return err
		}

		// This host's store may be a different one with the same path. What came from it must not be mixed
		// with a relayed copy.
		if err := h.Backups.Verify(ctx, dir, p.Point); err != nil {
			return errors.Join(err, os.RemoveAll(dir))
		}
	}

	_, err = owner.Give(h.Disk.copies(), h.User, h.Group)
	return err
}

// readPieces returns up to limit bytes of the store in dir, beginning at from and ordered by file name.
func readPieces(ctx context.Context, dir string, from restoration.Position, limit int64) (pieces []restoration.Piece, _ error) {
	files, err := backup.Dir{Path: dir}.List(ctx, "")
	if err != nil {
		return nil, err
	}
	slices.SortFunc(files, func(a, b backup.Entry) int { return strings.Compare(a.Name, b.Name) })

	for _, file := range files {
		at := restoration.Position{File: file.Name}
		if file.Name == from.File {
			at = from
		}
		size := min(file.Bytes-at.Offset, limit)
		if file.Name < from.File || size <= 0 {
			continue
		}

		piece, err := readPiece(dir, at, size)
		if err != nil {
			return nil, err
		}
		pieces = append(pieces, piece)
		limit -= size
	}
	return pieces, nil
}

func readPiece(dir string, at restoration.Position, size int64) (restoration.Piece, error) {
	piece := restoration.Piece{Position: at, Content: make([]byte, size)}
	file, err := os.OpenInRoot(dir, at.File)
	if err != nil {
		return piece, err
	}

	_, err = file.ReadAt(piece.Content, at.Offset)
	return piece, errors.Join(err, file.Close())
}

// receive writes pieces of another host's copy to the store in dir.
func receive(ctx context.Context, dir string, pieces []restoration.Piece) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}

	// The names come from another host, and must not lead out of dir.
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // Its files are closed separately.

	var names []string
	for _, piece := range pieces {
		if err := writePiece(root, piece); err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
		names = append(names, piece.File)
	}
	return backup.Dir{Path: dir}.Sync(ctx, names)
}

func writePiece(root *os.Root, piece restoration.Piece) error {
	if err := root.MkdirAll(filepath.Dir(piece.File), 0o700); err != nil {
		return err
	}

	flags := os.O_WRONLY | os.O_CREATE
	if piece.Offset == 0 {
		flags |= os.O_TRUNC
	}
	file, err := root.OpenFile(piece.File, flags, 0o600)
	if err != nil {
		return err
	}

	_, err = file.WriteAt(piece.Content, piece.Offset)
	return errors.Join(err, file.Sync(), file.Close())
}
