package text

import (
	"slices"
	"testing"
	"unicode/utf8"
)

func TestLaterLanguages_FindAWordHoweverItIsTyped(t *testing.T) {
	t.Parallel()
	for language, pairs := range map[string][][2]string{
		"russian":   {{"ДАННЫХ", "данные"}, {"новый", "нового"}, {"новыи\u0306", "нового"}, {"Ёлки", "елка"}, {"за\u0301мки", "замки"}},
		"turkish":   {{"KAPILARI", "kapı"}, {"KAPILARI", "kapilari"}, {"FILMLERI", "filmleri"}, {"İŞLERİ", "iş"}, {"I\u0307S\u0327LERI\u0307", "iş"}},
		"romanian":  {{"informații", "INFORMAŢIILE"}, {"informații", "informatii"}},
		"hungarian": {{"KÖNYVEKBŐL", "könyv"}, {"ko\u0308nyvekbo\u030bl", "könyv"}},
		"irish":     {{"nAthair", "athair"}, {"hÉireann", "héireann"}, {"bhfear", "fear"}},
		"arabic":    {{"الْمَدْرَسَة", "مدرسه"}, {"أحمد", "احمد"}},
	} {
		a := NewAnalyzerOf(language, Version4)
		for _, pair := range pairs {
			stored := []string{a.Term(pair[0]), a.Variant(pair[0])}
			variant := a.Variant(pair[1])
			if !slices.Contains(stored, a.Term(pair[1])) && (variant == "" || !slices.Contains(stored, variant)) {
				t.Errorf("%s: %q has the terms %q, and %q has %q and %q", language, pair[0], stored, pair[1], a.Term(pair[1]), variant)
			}
		}
	}
}

// A stemmer runs in the state machine, so no word may stop it.
func FuzzLaterLanguages(f *testing.F) {
	for _, seed := range []string{"новый", "KAPILARI", "nAthair", "புத்தகங்கள்", "بالكتاب", "informații", "ő\u0301"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if !utf8.ValidString(s) {
			t.Skip("attributes are valid UTF-8")
		}
		for language := range laterLanguages {
			a := NewAnalyzerOf(language, Version4)
			for word, term := range a.Terms(s) {
				if len(term) > maxWordBytes || !utf8.ValidString(term) || !utf8.ValidString(a.Variant(word)) {
					t.Fatalf("%s: %q has the terms %q and %q", language, word, term, a.Variant(word))
				}
			}
		}
	})
}
