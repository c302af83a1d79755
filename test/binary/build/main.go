// Command build builds the program as tests do, and writes it to the path in its argument. A suite
// passes that path to all its packages in BRIGADE_BIN.
package main

import (
	"log"
	"os"

	"github.com/bucketbrigade/brigade/test/binary"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: build PATH")
	}
	if _, err := binary.Build("cmd/brigade", os.Args[1]); err != nil {
		log.Fatal(err)
	}
}
