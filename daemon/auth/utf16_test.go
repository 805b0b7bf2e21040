package auth

import (
	"strings"
	"testing"
)

func TestKeys_NamesUTF16WithoutAMark(t *testing.T) {
	const line = "shop read 3f9c1e7ab04d52c86e1f0a9b7d3c5e21\r\n"
	littleEndian := strings.Join(strings.Split(line, ""), "\x00") + "\x00"
	for name, text := range map[string]string{
		"little-endian": littleEndian,
		"big-endian":    "\x00" + littleEndian[:len(littleEndian)-1],
		"appended":      "admin read 7b1d9e3fa5c20846d1e9f7a3b5c0d284\n" + littleEndian,
	} {
		if err := new(Keys).parse([]byte(text)); err == nil || !strings.Contains(err.Error(), "UTF-16") {
			t.Errorf("%s: got %v, want an error that names UTF-16", name, err)
		}
	}
}
