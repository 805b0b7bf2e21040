// Command play applies the recorded log on its standard input, and prints the facts of package replay. The tests of package compat
// build it from the source of each release.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"strings"

	"github.com/tidaldb/tidal/testenv/compat/replay"
)

func main() {
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	steps, err := replay.ParseLog(string(text))
	if err != nil {
		log.Fatal(err)
	}
	result, err := replay.Play(steps)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(result.Facts, "\n"))
}
