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
	if want := head + older + key + KeyFile(replaced.Line()) + "\n" + tail; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestWithFormersOf_TakesTheMissingLinesOfPresentKeys(t *testing.T) {
	t.Parallel()
	line := func(secret, successor string) KeyFile {
		return KeyFile(former.Seal(secret, successor, time.Now()).Line() + "\n")
	}
	shared, missing, revoked := line("a", "b"), line("c", "d"), line("e", "f")

	ours := shared + "shop write b\nblog write d"
	if got, want := ours.WithFormersOf("# theirs\n"+revoked+shared+missing), ours+"\n"+missing; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestWithRevocationsOf_TakesTheLineOfAReplacedSecret(t *testing.T) {
	t.Parallel()
	const before, after = "shop write 0123456789abcdef-old\n", "shop write 0123456789abcdef-new\n"
	line := KeyFile(former.Seal("0123456789abcdef-old", "0123456789abcdef-new", time.Now()).Line() + "\n")

	got := KeyFile(before).WithRevocationsOf(line+after+"unfinished\n", "")
	if want := after + line; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
