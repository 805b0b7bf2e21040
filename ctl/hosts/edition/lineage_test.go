package edition

import (
	"testing"
	"time"
)

func TestNext_ForgetsTheOldestEditions(t *testing.T) {
	l := Lineage{Edition: "last"}
	for i := range MaxRemembered {
		l.Replaces = append(l.Replaces, time.Duration(i).String())
	}

	next := l.Next()
	if len(next.Replaces) != MaxRemembered || !next.Knows("last") || next.Knows(l.Replaces[0]) || !next.Knows(l.Replaces[1]) {
		t.Errorf("it replaces %d editions, from %s to %s", len(next.Replaces), next.Replaces[0], next.Replaces[len(next.Replaces)-1])
	}
}
