package iostreams

import (
	"io"
	"os"
	"strings"
	"testing"
)

func TestOpen_TakesOnlyABareHyphenForStandardInput(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("-", []byte("file"), 0o600); err != nil {
		t.Fatal(err)
	}

	streams := &Streams{In: strings.NewReader("pipe")}
	for path, want := range map[string]string{"-": "pipe", "./-": "file"} {
		in, err := streams.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		_, isRegular := in.Size()
		text, err := io.ReadAll(in)
		in.Close()

		if err != nil || string(text) != want || isRegular != (want == "file") {
			t.Errorf("%s: read %q (%v), regular %t; want %q", path, text, err, isRegular, want)
		}
	}
}
