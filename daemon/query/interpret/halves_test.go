package interpret

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

func TestAdmitsHalves_ReportsThatItStoppedTokenizing(t *testing.T) {
	t.Parallel()
	c := &entity.Collection{}
	c.Analysis = text.Latest
	d := &dictionary{Lexer: NewLexer(c, c.Analyzer()), index: &corpus.Index{}}

	const reversed = "площадь красная"
	admits := func() bool { return d.admitsHalves([]byte(`{"about":"`+reversed+`"}`), "красная", "пло") }

	for tokenized := 0; tokenized < maxTokenizedBytes; tokenized += len(reversed) {
		if admits() || len(d.truncated) > 0 {
			t.Fatalf("the check stopped after only %d bytes", tokenized)
		}
	}

	if !admits() || !slices.Contains(d.truncated, api.TruncatedCompletions) {
		t.Errorf("beyond the limit, want the item admitted and completions truncated; truncated is %v", d.truncated)
	}
	if d.admitsHalves([]byte(`{"about":"a star on the wall"}`), "star", "wa") {
		t.Error("plain text is no longer checked")
	}
}
