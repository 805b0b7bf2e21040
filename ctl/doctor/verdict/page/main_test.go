package main

import (
	"os"
	"testing"
)

func TestPage_IsCurrent(t *testing.T) {
	have, err := os.ReadFile(file)
	if err != nil || string(have) != render() {
		t.Errorf("%s is not what the table of advice gives (%v); run go generate ./ctl/doctor/verdict/page", file, err)
	}
}
