//go:build !windows

package place

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func originWith(existing ...string) Origin {
	return Origin{Base: "/jobs", Home: "/home/ann", Exists: func(path string) bool { return slices.Contains(existing, path) }}
}

func TestParse_Accepts(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"s3://backups/orders":           "s3://backups/orders",
		"/backups/orders/":              "/backups/orders",
		"//backups/orders":              "/backups/orders",
		"orders":                        "/jobs/orders",
		"s3/orders":                     "/jobs/s3/orders",
		"../orders":                     "/orders",
		"./nas:/orders":                 "/jobs/nas:/orders",
		"/mnt/nas:orders":               "/mnt/nas:orders",
		"old/a:b":                       "/jobs/old/a:b",
		"backup-2026-12-25T14:02:59Z":   "/jobs/backup-2026-12-25T14:02:59Z",
		"2026-12-25 14:02/orders":       "/jobs/2026-12-25 14:02/orders",
		"~":                             "/home/ann",
		"~/backups":                     "/home/ann/backups",
		"$HOME/backups":                 "/home/ann/backups",
		"${HOME}/backups":               "/home/ann/backups",
		"s3:made/by-an-earlier-release": "/jobs/s3:made/by-an-earlier-release",
		"~/made-by-an-earlier-release":  "/jobs/~/made-by-an-earlier-release",
	} {
		o := originWith("/backups", "/jobs/s3:made/by-an-earlier-release", "/jobs/~/made-by-an-earlier-release")
		if p, err := o.Parse(text); err != nil || p.String() != want {
			t.Errorf("%s is %s, want %s: %v", text, p, want, err)
		}
	}
}

func TestParse_Refuses(t *testing.T) {
	t.Parallel()
	for says, texts := range map[string][]string{
		"looks like a bucket":     {"s3:bucket/orders", "s3:/bucket/orders", "S3:bucket", "s3//bucket/orders", `s3:\\bucket`, "arn:aws:s3:::bucket", "b.s3.amazonaws.com/orders"},
		"on another machine":      {"nas:/orders", "nas:orders", "ann@nas:orders", "10.0.0.15:/orders", "[::1]:/orders", "db10:9500", "gs:bucket", "//nas/orders", "file:/orders"},
		"Windows path":            {`C:\backups`, "C:/backups", `\\nas\orders`},
		"only a shell":            {"$STORE", "${DIR}/orders", "$(STORE)", "%APPDATA%/orders", "~ann/orders"},
		"a space or a quotation":  {" /backups/orders", `"/backups/orders"`},
		"expected a directory or": {"S3://bucket", "gs://bucket", "file:///orders", "sftp://ann:secret@nas/orders", " s3://bucket"},
		"no backup directory":     {""},
	} {
		for _, text := range texts {
			p, err := originWith().Parse(text)
			if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%q is %s, want an error with %q: %v", text, p, says, err)
			}
			if got := originWith().Resolve(text); got != text {
				t.Errorf("Resolve has made %q of %q", got, text)
			}
		}
	}

	homeless := originWith()
	homeless.Home = ""
	if p, err := homeless.Parse("~/backups"); !errors.As(err, new(*MistakeError)) {
		t.Errorf("without a home directory, ~/backups is %s: %v", p, err)
	}
}

func TestDoubt(t *testing.T) {
	t.Parallel()
	for dir, want := range map[string]string{
		"/backups/orders":                "",
		"/backups/2026-12-25T14:02:59Z":  "",
		"/home/ann/nas:/orders":          "nas:",
		"/home/ann/s3:bucket/orders":     "s3:bucket",
		"/home/ann/.config/tidalctl/~/b": "~",
		"/backups/${CLUSTER}":            "${CLUSTER}",
	} {
		if got := (Place{Dir: dir}).Doubt(); got != want {
			t.Errorf("the doubt about %s is %q, want %q", dir, got, want)
		}
	}
}

// A place is stored in contexts and units, so it has to mean the same when it is read again elsewhere.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"orders", "~/b", "s3://b/p", "nas:/o", "//a/b", "./a://b", "a:/./../b"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := originWith().Parse(text)
		if err != nil {
			return
		}
		if p.Bucket == "" && !filepath.IsAbs(p.Dir) {
			t.Fatalf("%q is the relative path %q", text, p.Dir)
		}

		elsewhere := Origin{Base: "/other", Exists: originWith().Exists}
		if again, err := elsewhere.Parse(p.String()); err != nil || again != p {
			t.Fatalf("%q is %s, and that is %s: %v", text, p, again, err)
		}
	})
}
