package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Role returns a member's role in one word, which is "leader" for the voter that leads.
func Role(r api.Region) string {
	if r.IsLeader {
		return "leader"
	}
	return RoleName(r.Role)
}

// RoleName returns the display name for a member's role.
func RoleName(role string) string {
	if role == api.RoleNonVoter {
		return "non-voter"
	}
	return words.Or(role)
}

// Voters describes how many voters are up and how many more can fail. A quorum without voters is not known yet.
func Voters(q api.Quorum) string {
	if q.Voters == 0 {
		return "? voters up, can lose ?"
	}
	s := fmt.Sprintf("%d of %d voters up", q.Up, q.Voters)
	if q.Up < q.Needed {
		s += fmt.Sprintf(" but %d needed", q.Needed)
	}
	return s + fmt.Sprintf(", can lose %d", q.Spare)
}

// Reasons returns one line for each reason in a health report.
func Reasons(list []api.Reason) []string {
	var lines []string
	for _, r := range list {
		lines = append(lines, strings.Join(slices.DeleteFunc([]string{r.Code, r.Member, r.Detail}, func(s string) bool { return s == "" }), "  "))
	}
	return lines
}
