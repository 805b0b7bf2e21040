package archive

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
)

// Target is a recovery target. Exactly one of ID, Moment, Index and Latest is set.
type Target struct {
	ID     string    // a prefix of a full backup's id
	Moment time.Time // every entry that was stamped up to it
	Index  uint64    // every entry up to it
	Latest bool      // the end of the newest history

	// History, which accompanies Index or Latest, is a prefix of the id of the history that is meant. The default is
	// the newest one that has the target.
	History string
}

// NeedsLog reports whether restoring t uses the archived log, if the store has one.
func (t Target) NeedsLog() bool { return !t.Moment.IsZero() || t.Index > 0 || t.Latest }

// String returns what follows the @ in STORE@TARGET.
func (t Target) String() string {
	switch {
	case t.Latest:
		return "latest"
	case t.Index > 0 && t.History != "":
		return "index=" + strconv.FormatUint(t.Index, 10) + ":" + t.History
	case t.Index > 0:
		return "index=" + strconv.FormatUint(t.Index, 10)
	case !t.Moment.IsZero():
		return t.Moment.UTC().Format(time.RFC3339Nano)
	}
	return t.ID
}

// leastHistoryDigits keeps a number that means something else, such as a recovery's epoch, from matching a history by
// chance.
const leastHistoryDigits = 4

// Split splits STORE@TARGET. The target is the id of a backup, a time as in RFC 3339, index=N[:HISTORY], or latest, which is the
// default. A time needs its zone, because the members of a cluster may be in different ones.
func Split(place string) (store string, t Target, err error) {
	store, text := backup.Split(place)
	if number, ok := strings.CutPrefix(text, "index="); ok {
		number, history, hasHistory := strings.Cut(number, ":")
		if hasHistory && (len(history) < leastHistoryDigits || strings.Trim(history, "0123456789abcdef") != "") {
			return "", Target{}, fmt.Errorf("the history is %q; expected at least four hex digits, as in index=82:7f3a91c2", history)
		}

		t.History = history
		t.Index, err = strconv.ParseUint(strings.ReplaceAll(number, ",", ""), 10, 64)
		if err != nil || t.Index == 0 {
			return "", Target{}, fmt.Errorf("the index is %q; expected a positive integer", number)
		}
		return store, t, nil
	}
	switch {
	case text == "latest", text == "":
		t.Latest = true
	case strings.Trim(text, "0123456789abcdef") == "":
		t.ID = text
	default:
		t.Moment, err = time.Parse(time.RFC3339Nano, strings.ToUpper(strings.Replace(text, " ", "T", 1)))
		if year := t.Moment.UTC().Year(); err != nil || year < 1970 || year > 9999 {
			return "", Target{}, fmt.Errorf("%q follows the @; expected a backup id, a timestamp with a time zone such as 2026-12-25T14:02:59Z, index=N, or latest", text)
		}
	}
	return store, t, nil
}

// SameTarget reports whether a and b are spellings of the same STORE[@TARGET], such as STORE and STORE@latest.
func SameTarget(a, b string) bool {
	storeA, targetA, errA := Split(a)
	storeB, targetB, errB := Split(b)
	return errA == nil && errB == nil && storeA == storeB && targetA.String() == targetB.String()
}
