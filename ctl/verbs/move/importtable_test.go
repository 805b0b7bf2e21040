package move

import (
	"strings"
	"testing"
)

func TestTimeZone_RefusesAWrongName(t *testing.T) {
	if _, err := timeZone("Asia/Tokio"); err == nil || !strings.Contains(err.Error(), "not a known zone") {
		t.Errorf("the error is %v, want that the zone is not known", err)
	}
}
