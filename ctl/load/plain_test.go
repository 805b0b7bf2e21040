package load

import "testing"

func TestWithoutMantissas_ChangesOnlyTotals(t *testing.T) {
	t.Parallel()
	const item = `{"kind":"item","attrs":{"a":1,"mantissa":"80"}}`
	for line, want := range map[string]string{
		`{"kind":"totals","totals":{"a":{"count":1,"mantissa":"80"},"mantissa":{"count":2, "mantissa": "9f"}}}`: `{"kind":"totals","totals":{"a":{"count":1},"mantissa":{"count":2}}}`,
		item: item,
	} {
		if got := string(withoutMantissas("", []byte(line))); got != want {
			t.Errorf("%s became %s, want %s", line, got, want)
		}
	}
}
