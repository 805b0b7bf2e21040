package stores

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/testenv"
)

const bucketPlace = "s3://backups/orders"

// lockedBucket forbids overwriting.
type lockedBucket struct {
	mu       sync.Mutex
	objects  map[string][]byte
	denied   string          // a method
	flaky    bool            // The first response to each method and path is cut off in its middle.
	answered map[string]bool // by method and path
	ranges   int
}

func (b *lockedBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	whole := httptest.NewRecorder()
	b.respond(whole, r)
	body, request := whole.Body.Bytes(), r.Method+r.URL.Path
	cut := b.flaky && !b.answered[request]
	b.answered[request] = true
	if cut && len(body) == 0 {
		panic(http.ErrAbortHandler)
	}
	for name, values := range whole.Header() {
		w.Header()[name] = values
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(body)))
	w.WriteHeader(whole.Code)
	if cut {
		body = body[:len(body)/2]
	}
	_, _ = w.Write(body)
}

func (b *lockedBucket) respond(w http.ResponseWriter, r *http.Request) {
	refuse := func(status int, code string) {
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	}
	key := strings.TrimPrefix(r.URL.Path, "/backups/")
	body, _ := io.ReadAll(r.Body)
	sum := md5.Sum(body)
	old, exists := b.objects[key]
	switch {
	case r.Method == b.denied, r.Method == http.MethodPut && exists:
		refuse(http.StatusForbidden, "AccessDenied")
	case r.Method == http.MethodPut && r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]):
		refuse(http.StatusBadRequest, "BadDigest")
	case r.Method == http.MethodPut:
		b.objects[key] = body
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent) // The object stays as a locked version.
	case key == "":
		_, _ = io.WriteString(w, "<ListBucketResult>")
		for key := range b.objects {
			if strings.HasPrefix(key, r.URL.Query().Get("prefix")) {
				_, _ = fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", key)
			}
		}
		_, _ = io.WriteString(w, "</ListBucketResult>")
	case exists:
		b.ranges += len(r.Header.Values("Range"))
		http.ServeContent(w, r, "", time.Unix(1e9, 0), bytes.NewReader(old))
	default:
		refuse(http.StatusNotFound, "NoSuchKey")
	}
}

func serveBucket(t *testing.T, b *lockedBucket) backup.Store {
	t.Helper()
	b.objects, b.answered = map[string][]byte{}, map[string]bool{}
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL_S3": server.URL, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "false", "AWS_REGION": "us-east-1",
		"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "AWS_PROFILE": "",
	} {
		t.Setenv(name, value)
	}
	store, err := Open(bucketPlace)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func TestBucket_ContinuesTransfersThatBreak(t *testing.T) {
	testenv.Slow(t)
	b := &lockedBucket{flaky: true}
	ctx, store, want := t.Context(), serveBucket(t, b), "0123456789"
	if err := store.Put(ctx, "objects/a", strings.NewReader(want), 10); err != nil {
		t.Fatal(err)
	}
	if err := store.Put(ctx, "objects/a", strings.NewReader("9876543210"), 10); err == nil {
		t.Error("other bytes were reported as stored")
	}
	b.mu.Lock()
	clear(b.answered)
	b.ranges = 0
	b.mu.Unlock()
	if all, err := store.List(ctx, "objects/"); err != nil || len(all) != 1 {
		t.Errorf("listed %v, %v", all, err)
	}
	r, err := store.Open(ctx, "objects/a")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	got, err := io.ReadAll(r)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil || string(got) != want || b.ranges != 1 {
		t.Errorf("read %q with %d ranges, %v", got, b.ranges, err)
	}
}

func TestBucket_DoesNotTakeTheLockOfAPruneForRenewed(t *testing.T) {
	store := serveBucket(t, &lockedBucket{})
	for i := range 2 {
		if err := store.Put(t.Context(), "locks/prune-A", strings.NewReader(""), 0); (err == nil) != (i == 0) {
			t.Errorf("write %d: %v", i, err)
		}
	}
}

func TestProbe_FindsWhatABucketDeniesAndStoresNothing(t *testing.T) {
	for _, denied := range []string{"", http.MethodPut, http.MethodDelete} {
		for _, access := range []Access{WriteBackups, WriteLog, RemoveFiles} {
			b := &lockedBucket{denied: denied}
			err := Probe(t.Context(), bucketPlace, serveBucket(t, b), access)
			b.mu.Lock()
			if want := denied == http.MethodPut || denied != "" && access == RemoveFiles; (err != nil) != want || len(b.objects) > 0 {
				t.Errorf("access %d with %q denied: %v; stored %v", access, denied, err, b.objects)
			}
			b.mu.Unlock()
		}
	}
}

func TestProbe_LeavesNothingInADirectory(t *testing.T) {
	dir := t.TempDir()
	place := filepath.Join(dir, "new", "store")
	if err := Probe(t.Context(), place, backup.Dir{Path: place}, WriteLog); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left %v, %v", left, err)
	}
	// Permissions do not stop root, but a file in the place of a directory does.
	if err := os.WriteFile(filepath.Join(dir, "log"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Probe(t.Context(), dir, backup.Dir{Path: dir}, WriteLog); err == nil {
		t.Error("a store that cannot take the log passed")
	}
}

func TestOpen_WarnsAboutARoleThatIsNotAssumed(t *testing.T) {
	serveBucket(t, &lockedBucket{})
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("[default]\nrole_arn = arn:aws:iam::1:role/backup\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_CONFIG_FILE", config)

	// Opening a store makes no request, so no credentials are fetched.
	warningOnOpen := func() (warning string) {
		if _, err := new(Keys).open(bucketPlace, crypt.Keys{Warn: func(text string) { warning += text }}); err != nil {
			t.Fatal(err)
		}
		return warning
	}

	if got := warningOnOpen(); got != "" {
		t.Errorf("with keys in the environment, got the warning %q", got)
	}

	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	if got := warningOnOpen(); !strings.Contains(got, "role/backup") {
		t.Errorf("got the warning %q, want one that names the role", got)
	}
}
