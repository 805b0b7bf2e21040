package crypt

import (
	"context"
	"io"
	"strings"

	"github.com/tidaldb/tidal/daemon/backup"
)

// below presents a store's encrypted subtree as a store.
type below struct{ root backup.Store }

func (b below) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	return b.root.Put(ctx, subtree+name, r, size)
}

func (b below) Sync(ctx context.Context, names []string) error {
	whole := make([]string, len(names))
	for i, name := range names {
		whole[i] = subtree + name
	}
	return b.root.Sync(ctx, whole)
}

func (b below) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.root.Open(ctx, subtree+name)
}

func (b below) List(ctx context.Context, prefix string) ([]backup.Entry, error) {
	all, err := b.root.List(ctx, subtree+prefix)
	for i := range all {
		all[i].Name = strings.TrimPrefix(all[i].Name, subtree)
	}
	return all, err
}

func (b below) Remove(ctx context.Context, name string) error {
	return b.root.Remove(ctx, subtree+name)
}
