package proxy

import (
	"strings"
	"testing"
)

func TestNoLeader_NamesAMemberThatHasJustSteppedDown(t *testing.T) {
	t.Parallel()
	if got := noLeader(Leader{ID: 1, Term: 4, Self: true}).Detail; !strings.HasPrefix(got, "this member, leader of term 4") {
		t.Errorf("the detail is %q", got)
	}
}
