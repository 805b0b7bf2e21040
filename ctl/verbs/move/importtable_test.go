package move

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestTimeZone_TellsAMissingDatabaseFromAWrongName(t *testing.T) {
	for known, want := range map[string]string{"": "no time zone database", "Europe/Berlin": "not a known zone"} {
		_, err := timeZone("Asia/Tokio", func(name string) (*time.Location, error) {
			if name == known {
				return time.UTC, nil
			}
			return nil, errors.New("unknown time zone")
		})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}
