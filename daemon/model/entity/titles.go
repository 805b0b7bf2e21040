package entity

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file determines which attributes are titles or codes. It is part of analyzer versions 3 and 4, and
// must never change.

var (
	// titleWords are the suffixes of title attribute names, in the stemmers' languages.
	titleWords = strings.Split("title name headline titel titre titulo titolo otsikko nom nombre nome naam namn navn nimi bezeichnung", " ")
	// titledThings may precede any of titleWords. Other names, such as "brand_name", refer to something other
	// than the item.
	titledThings = strings.Split("album app article artikel book business course display event film full game hotel item listing movie "+
		"package place product produkt recipe restaurant song track video", " ")
	// otherTitles are the prefixes of "title" that do not indicate the item's title. Any other prefix does.
	otherTitles = strings.Split("category image meta og option seo sub variant", " ")
)

// namesTitle reports whether name looks like a title attribute, such as "title", "Product Name", "movieTitle"
// or "name_de".
func namesTitle(name []byte) bool {
	qualifier, ok := titleQualifier(name)
	if !ok || qualifier.of == "" {
		return ok
	}
	if qualifier.word == "title" {
		return !slices.Contains(otherTitles, qualifier.of)
	}
	return slices.Contains(titledThings, qualifier.of)
}

// laterTitles are the title attribute names in the languages added in analyzer version 4, folded by
// text.Fold.
var laterTitles = strings.Split("baslik denumire nume teideal titlu заголовок название наименование العنوان عنوان தலைப்பு", " ")

// namesLaterTitle reports whether the attribute name is one of laterTitles, ignoring case and accents.
func namesLaterTitle(name []byte) bool {
	// This runs for every attribute of every item, so avoid folding most names.
	mayBe := func(title string) bool {
		return len(name) > 1 && (name[0] >= utf8.RuneSelf || name[0]|0x20 == title[0] && name[1]|0x20 == title[1])
	}
	return slices.ContainsFunc(laterTitles, mayBe) && slices.Contains(laterTitles, text.Fold(string(name)))
}

// codeEndings are the name suffixes of attributes whose values are not timestamps even if they look like one,
// such as version 2024.10.12.
var codeEndings = strings.Split("version versions number model code", " ")

// namesCode reports whether the attribute name ends with one of codeEndings, ignoring case.
func namesCode(name []byte) bool {
	return slices.ContainsFunc(codeEndings, func(ending string) bool {
		if len(name) < len(ending) {
			return false
		}
		return slices.EqualFunc(name[len(name)-len(ending):], []byte(ending), func(written, lower byte) bool { return written|0x20 == lower })
	})
}

// qualified is an attribute name split into a qualifier and one of titleWords, such as "product" and "name".
type qualified struct{ of, word string }

// titleQualifier splits a name that ends with one of titleWords. It ignores case, accents, characters other
// than a to z, and a trailing language code.
func titleQualifier(name []byte) (_ qualified, ok bool) {
	// Strip a language suffix such as "_de", but not "_id": title_id is an identifier, not a title.
	if n := len(name); n > 3 && (name[n-3] == '_' || name[n-3] == '-') && (name[n-2]|0x20 != 'i' || name[n-1]|0x20 != 'd') {
		name = name[:n-3]
	}

	if slices.ContainsFunc(name, func(c byte) bool { return c >= utf8.RuneSelf }) {
		name = []byte(text.Fold(string(name)))
	}

	var room [32]byte
	letters := room[:0]
	for _, c := range name[max(len(name)-len(room), 0):] {
		if lower := c | 0x20; lower >= 'a' && lower <= 'z' {
			letters = append(letters, lower)
		}
	}
	for _, word := range titleWords {
		// This runs for every item that a search reads, and one letter rules out most words.
		at := len(letters) - len(word)
		if at >= 0 && letters[at] == word[0] && string(letters[at:]) == word {
			return qualified{string(letters[:at]), word}, true
		}
	}
	return qualified{}, false
}

// isTitle reports whether the searched field at path is a title, judging by its name. If no field has a title
// name and the weights differ, the highest weight marks the title.
func (s *Search) isTitle(path []byte, weight int) bool {
	if namesTitle(path) {
		return true
	}

	hasLower := false
	for _, f := range s.Fields {
		if f.Weight > weight || namesTitle([]byte(f.Name)) {
			return false
		}
		hasLower = hasLower || f.Weight < weight
	}
	return hasLower
}

// HasWordsAt reports whether the attribute at path is known to hold text, because it is named like a title or
// is listed as a searched field.
func (c *Collection) HasWordsAt(path string) bool {
	return namesTitle([]byte(path)) || slices.ContainsFunc(c.Searched().Fields, func(f SearchField) bool { return f.Name == path })
}
