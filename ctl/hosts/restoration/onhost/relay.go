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
)

// maxSendBytes limits the content in one response, so that its JSON stays within a command's output limit.
const maxSendBytes = 32 << 20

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

// receive adds pieces of another host's copy to this one's. The first pieces replace any earlier copy.
func (h Host) receive(ctx context.Context, request restoration.Request) error {
	dir := h.Disk.copy()
	if request.From == (restoration.Position{}) {
		if err := errors.Join(removeDir(dir), h.Disk.makeDir(dir)); err != nil {
			return err
		}
	}
	return writePieces(ctx, dir, request.Pieces)
}

// writePieces writes pieces to the store in dir.
func writePieces(ctx context.Context, dir string, pieces []restoration.Piece) error {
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
