// Command cmd prints the hash of the replicated state in each of a cluster's data directories, as
// of the last log entry that they all have. With -trace, it prints the hash after every command in an
// unpacked archive.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"

	"github.com/bucketbrigade/brigade/test/released/replay"
)

func main() {
	trace := flag.String("trace", "", "print the hash after every command in the unpacked archive in `dir`")
	flag.Parse()
	var err error
	if *trace != "" {
		err = printTrace(*trace)
	} else {
		err = printHashes(flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func printTrace(dir string) error {
	text, err := replay.TraceAll(dir)
	fmt.Print(text)
	return err
}

func printHashes(folders []string) error {
	var common uint64
	for _, data := range folders {
		h, err := replay.State(data, 0)
		if err != nil {
			return fmt.Errorf("%s: %w", data, err)
		}
		if common == 0 || h.Index < common {
			common = h.Index
		}
	}
	all := map[string]replay.Hash{}
	for _, data := range folders {
		h, err := replay.State(data, common)
		if err != nil {
			return fmt.Errorf("%s: %w", data, err)
		}
		if first := all[folders[0]]; len(all) > 0 && h != first {
			return fmt.Errorf("%s has the state %v, another node has %v", data, h, first)
		}
		all[data] = h
	}
	return json.NewEncoder(os.Stdout).Encode(all)
}
