package httpd

import (
	"net/http"
	"strconv"
	"time"
)

const (
	snapshotWithin = 30 * time.Minute // how long a snapshot may take to be made: its member reads every file once
	fileWithin     = time.Hour        // how long one of its files may take
)

// getSnapshot has this member make a snapshot of its state, and lists its files.
func (s *reads) getSnapshot(w http.ResponseWriter, r *request) error {
	if err := extend(w, snapshotWithin); err != nil {
		return err
	}
	out, err := s.data.Snapshot(r.Context(), r.URL.Query().Get("of"))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, out)
}

// getSnapshotFile returns one file of a snapshot.
func (s *reads) getSnapshotFile(w http.ResponseWriter, r *request) error {
	size, write, err := s.data.SnapshotFile(r.Context(), r.PathValue("id"), r.PathValue("file"))
	if err != nil {
		return err
	}
	if err := extend(w, fileWithin); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	if err := write(w); err != nil {
		panic(http.ErrAbortHandler) // the answer has begun: its end must not look whole
	}
	return nil
}
