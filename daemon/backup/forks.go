package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// forkName returns the name of the empty file that records a fork. It is in PoliciesDirectory, which is neither encrypted nor
// pruned.
func forkName(history string, index uint64) string {
	return fmt.Sprintf("%s/forked-%s-%020d", PoliciesDirectory, history, index)
}

// RecordFork durably records that a cluster was found to lack the entry that s has at index in history. The record outlasts
// the cluster's log, without which the two can no longer be compared.
func RecordFork(ctx context.Context, s Store, history string, index uint64) error {
	isRecorded, err := HasFork(ctx, s, history, index)
	if err != nil || isRecorded {
		return err
	}

	name := forkName(history, index)
	if err := s.Put(ctx, name, strings.NewReader(""), 0); err != nil {
		return err
	}
	return s.Sync(ctx, []string{name})
}

// HasFork reports whether RecordFork has been called for the entry at index in history.
func HasFork(ctx context.Context, s Store, history string, index uint64) (bool, error) {
	entries, err := s.List(ctx, PoliciesDirectory+"/")
	if err != nil {
		return false, fmt.Errorf("list the store's records of forks: %w", err)
	}

	name := forkName(history, index)
	return slices.ContainsFunc(entries, func(e Entry) bool { return e.Name == name }), nil
}
