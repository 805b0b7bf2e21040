package httpd

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const (
	snapshotWithin = 30 * time.Minute // how long a snapshot may take to be made: its member reads every file once
	fileWithin     = time.Hour        // how long one of its files may take
	maxLogBytes    = 1 << 30          // the largest max_bytes
	maxSinceMillis = 1<<47 - 1        // the latest time that a stamp can hold
)

// getSnapshot has this member make a snapshot of its state, and lists its files.
func (s *reads) getSnapshot(w http.ResponseWriter, r *request) error {
	if err := extend(w, snapshotWithin); err != nil {
		return err
	}
	maxBytes, err := r.params.uint("max_bytes", 0, 1, maxLogBytes)
	if err != nil {
		return err
	}
	out, err := s.data.Snapshot(r.Context(), r.URL.Query().Get("of"), int64(maxBytes))
	if err != nil {
		return err
	}
	s.auditBackup(r, out.ID, out.Files[0].Name)
	recordServed(s.backups, r, out)
	return writeJSON(w, http.StatusOK, out)
}

// getErasures returns the tombstones of deleted users, which a backup store keeps apart from its backups.
func (s *reads) getErasures(w http.ResponseWriter, r *request) error {
	since, err := r.params.uint("since_ms", 0, 0, maxSinceMillis)
	if err != nil {
		return err
	}

	out, err := s.data.Erasures(r.Context(), ident.MakeStamp(int64(since)))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, out)
}

// auditBackup records a request for a snapshot, or for one of its files: any key that knows the id can fetch those.
// All pieces of the log count as one download, because a backup that follows it asks for one every few seconds.
func (s *reads) auditBackup(r *request, id, file string) {
	if _, isLog := archive.ParseEntries(file); isLog {
		id = backup.PartLog
	}
	s.audit.Downloaded(auth.KeyName(r.Context()), journal.DataDownloaded{What: journal.DownloadBackup, Name: id, Client: hostOf(r.RemoteAddr)})
}

// getSnapshotFile returns one file of a snapshot.
func (s *reads) getSnapshotFile(w http.ResponseWriter, r *request) error {
	size, write, err := s.data.SnapshotFile(r.Context(), r.PathValue("id"), r.PathValue("file"))
	if err != nil {
		return err
	}
	s.auditBackup(r, r.PathValue("id"), r.PathValue("file"))
	if err := extend(w, fileWithin); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	from := rangeStart(r.Header.Get("Range"), size)
	w.Header().Set("Content-Length", strconv.FormatInt(size-from, 10))
	if from > 0 {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, size-1, size))
		w.WriteHeader(http.StatusPartialContent)
	}
	if err := write(&skipper{w, from}); err != nil && r.Method != http.MethodHead {
		panic(http.ErrAbortHandler) // the answer has begun: its end must not look whole
	}
	return nil
}

// rangeStart returns N for the header "bytes=N-", with which a download continues. Any other range is ignored, and gives 0.
func rangeStart(header string, size int64) int64 {
	from, _ := strconv.ParseInt(strings.Trim(header, "bytes=-"), 10, 64)
	if header != fmt.Sprintf("bytes=%d-", from) || from >= size {
		return 0
	}
	return from
}

// skipper drops the first bytes that are written to it.
type skipper struct {
	w    io.Writer
	left int64
}

func (s *skipper) Write(p []byte) (int, error) {
	skip := min(s.left, int64(len(p)))
	s.left -= skip
	n, err := s.w.Write(p[skip:])
	return int(skip) + n, err
}
