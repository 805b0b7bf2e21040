package backup

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestPod_ServesOnlyBucketsWhoseSecretItHas(t *testing.T) {
	t.Parallel()
	const bucket, directory = "s3://backups/orders", "/var/lib/tidal/backups"
	withSecret := podOptions{bucketsOnly: true, secretDir: "/secret", secret: map[string]string{"AWS_REGION": "eu-west-1"}}
	withoutSecret := podOptions{bucketsOnly: true, secretDir: "/secret"}

	for name, c := range map[string]struct {
		pod      podOptions
		store    string
		declares bool
		want     bool
	}{
		"a directory on a host":               {store: directory, want: true},
		"a bucket on a host":                  {store: bucket, want: true},
		"a directory in a pod":                {pod: withSecret, store: directory},
		"a bucket in a pod":                   {pod: withSecret, store: bucket, want: true},
		"a bucket before the Secret exists":   {pod: withoutSecret, store: bucket},
		"a declared bucket, an empty Secret":  {pod: withoutSecret, store: bucket, declares: true, want: true},
		"a directory beside a declared store": {pod: withSecret, store: directory, declares: true},
	} {
		if err := c.pod.mayServe(api.BackupPolicy{Store: c.store}, c.declares); (err == nil) != c.want {
			t.Errorf("%s: got %v, want it served: %t", name, err, c.want)
		}
	}
}

func TestPod_NoticesANewSecret(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]bool{"AWS_REGION": true, "AWS_ACCESS_KEY_ID": true, "..data": false} {
		synctest.Test(t, func(t *testing.T) {
			pod := podOptions{secretDir: t.TempDir()}
			write := func(name, value string) {
				if err := os.WriteFile(filepath.Join(pod.secretDir, name), []byte(value), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			write("AWS_REGION", "old")
			if err := pod.load(); err != nil {
				t.Fatal(err)
			}

			ctx, cancel := context.WithTimeout(t.Context(), 3*secretPoll)
			defer cancel()
			changed := make(chan bool, 1)
			go func() { changed <- pod.awaitNewSecret(ctx) }()
			synctest.Wait()

			write(file, "new")
			if got := <-changed; got != want {
				t.Errorf("after a write to %s, the Secret counts as changed: %t, want %t", file, got, want)
			}
		})
	}
}
