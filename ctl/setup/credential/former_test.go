package credential

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/former"
)

func TestWithFormer_KeepsOnlyTheLinesThatMembersNeed(t *testing.T) {
	t.Parallel()
	now := time.Now()
	line := func(secret, successor string, age time.Duration) KeyFile {
		return KeyFile(former.Seal(secret, successor, now.Add(-age)).Line() + "\n")
	}
	expired, older, interrupted := line("a", "b", 49*time.Hour), line("b", "c", time.Hour), line("c", "d", time.Minute)
	const head, key, tail = "# our keys\n#former-secret by hand\n", "shop write d\n", "blog write x"

	replaced := former.Seal("c", "d", now)
	got := (head + expired + older + interrupted + key + tail).WithFormer(replaced, "d", now)
	if want := head + older + KeyFile(replaced.Line()) + "\n" + key + tail; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
