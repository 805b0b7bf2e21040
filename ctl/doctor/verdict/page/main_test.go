package main

import (
	"os"
	"testing"
)

func TestGeneratedFiles_AreCurrent(t *testing.T) {
	files, err := render()
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range files {
		if have, err := os.ReadFile(root + path); err != nil || string(have) != want {
			t.Errorf("%s does not agree with the symptoms (%v); run go generate ./ctl/doctor ./testenv/deploy", path, err)
		}
	}
}
