package runbooks

import (
	"encoding/xml"
	"testing"
)

func TestJUnit_HasADistinctCaseForEachStepAndLimit(t *testing.T) {
	raw, err := Report{Name: "mine", Steps: []Result{
		{Name: "hold", Verdict: Pass, Detail: "\x1b[31m]]></testcase>\xff"},
		{Name: "hold", Verdict: Pass},
		{Name: LimitPause, Kind: KindLimit, Verdict: Fail, Detail: "3s, above the limit of 2s"},
	}}.JUnit()
	var s suite
	if err != nil || xml.Unmarshal(raw, &s) != nil || len(s.Cases) != 3 {
		t.Fatalf("%v:\n%s", err, raw)
	}
	if s.Cases[0].Name != "hold" || s.Cases[1].Name != "hold (2)" || s.Failures != 1 || s.Cases[2].Failure.Message != "3s, above the limit of 2s" {
		t.Errorf("%s", raw)
	}
}

func TestJUnit_AFailureHasItsTextWithoutColours(t *testing.T) {
	raw, err := Report{Steps: []Result{{Name: "buy", Command: "./buy.sh", Verdict: Fail, Detail: "\x1b[1;31msold\x1b[0m <out>"}}}.JUnit()
	var s suite
	if err != nil || xml.Unmarshal(raw, &s) != nil {
		t.Fatalf("%v:\n%s", err, raw)
	}
	if want := (note{Message: "sold <out>", Text: "sold <out>\ncommand: ./buy.sh"}); *s.Cases[0].Failure != want {
		t.Errorf("%s", raw)
	}
}
