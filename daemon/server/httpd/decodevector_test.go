package httpd

import (
	"strings"
	"testing"
)

func TestParams_VectorSaysWhatIsWrongWithANumber(t *testing.T) {
	for text, want := range map[string]string{
		"0.1,abc":  `"abc" is not a number`,
		"0.1,":     `"" is not a number`,
		"NaN":      `"NaN" is not a number`,
		"0.1,1e39": `"1e39" does not fit in a 32-bit float`,
		"-Inf":     `"-Inf" does not fit in a 32-bit float`,
	} {
		if _, err := (params{"vector": text}).vector("vector"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
