package importer

import (
	"strings"
	"testing"
)

func TestComparison_DoubtsGarbledText(t *testing.T) {
	for name, c := range map[string]struct {
		changed       int // of 20
		before, after string
		isDoubted     bool
	}{
		"read as Windows-1252":   {20, `"Provençal"`, `"ProvenÃ§al"`, true},
		"a garbled apostrophe":   {20, `"Women’s"`, `"Womenâ€™s"`, true},
		"read as Latin-1":        {20, `"Women’s"`, `"Women\u00e2\u0080\u0099s"`, true},
		"Cyrillic":               {20, `"чай"`, `"Ñ‡Ð°Ð¹"`, true},
		"replacement characters": {20, `"Provençal"`, `"Proven\ufffdal"`, true},
		"read as Windows-1250":   {20, `"Masło"`, `"MasĹ‚o"`, true},
		"read as Windows-1251":   {20, `"чай"`, `"С‡Р°Р№"`, true},
		"read as Mac Roman":      {20, `"Masło"`, `"Mas≈Ço"`, true},
		"read in a console":      {20, `"crème"`, `"cr├¿me"`, true},
		"saved as ASCII":         {20, `"Masło"`, `"Mas?o"`, true},
		"only one column":        {20, `"crème","brand":"Léon","type":"Théière"`, `"crÃ¨me","brand":"Léon","type":"Théière"`, true},
		"in a list":              {20, `["crème"]`, `["crÃ¨me"]`, true},

		"a few odd values":       {3, `"Provençal"`, `"ProvenÃ§al"`, false},
		"garbled as before":      {20, `"ProvenÃ§al"`, `"ProvenÃ§al 2"`, false},
		"repaired":               {20, `"ProvenÃ§al"`, `"Provençal"`, false},
		"Portuguese in capitals": {20, `"São João"`, `"SÃO JOÃO"`, false},
		"French quotation marks": {20, `"été"`, `"«\u00a0été\u00a0»"`, false},
		"Russian":                {20, `"чай"`, `"Зелёный чай"`, false},
		"a few short words":      {9, `"Так"`, `"Ні"`, false},
		"a translation":          {20, `"Masło"`, `"Butter"`, false},
		"a new question":         {20, `"Masło"`, `"Masło?"`, false},
		"Japanese":               {20, `"緑茶"`, `"抹茶"`, false},
	} {
		got := doubtsAbout(t, Choices{}, 20, c.changed, `"title":`+c.before, `"title":`+c.after)
		if strings.Contains(got, "wrong encoding") != c.isDoubted {
			t.Errorf("%s: the doubts are %q", name, got)
		}
	}
}

func TestComparison_DoubtsRoundedCodes(t *testing.T) {
	for name, c := range map[string]struct {
		changed       int // of 20
		before, after string
		isDoubted     bool
	}{
		"text":                 {20, `"040000005300"`, `"4.00000E+10"`, true},
		"numbers":              {20, `4000000530012`, `4.00E+12`, true},
		"a few values":         {3, `"040000005300"`, `"4.00000E+10"`, false},
		"scientific as before": {20, `1.5E+12`, `1.6E+12`, false},
	} {
		got := doubtsAbout(t, Choices{}, 20, c.changed, `"barcode":`+c.before, `"barcode":`+c.after)
		if strings.Contains(got, "scientific notation") != c.isDoubted {
			t.Errorf("%s: the doubts are %q", name, got)
		}
	}
}
