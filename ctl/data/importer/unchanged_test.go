package importer

import "testing"

func TestComparison_RecognizesAValueWithOtherEscapes(t *testing.T) {
	const line = `{"id":"a","attrs":{"brand":"Fj\u00e4ll","urls":["a\/b"]}}`
	comparison := catalog(t, `{"id":"a","brand":"Fj\u00e4ll","urls":["a\/b"]}`, Choices{}).Compare()
	comparison.Add("a", []byte(`{"brand":"Fjäll","urls":["a/b"]}`))

	if !comparison.isStored([]byte(line)) {
		t.Error("the item would be written again")
	}
}
