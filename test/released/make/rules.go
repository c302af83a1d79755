package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// rules records a node that was killed with an open upload of each of two jobs to a server that has
// rules for addresses and parts. A node keeps such rules only in memory, so the state has just their
// result, which is the part size of an upload.
//
//	learned   has found out the rules from errors, and has started its upload over
//	declared  has the rules as options of its URL
func rules(s *set) error {
	n, err := s.program.Alone(filepath.Join(s.dir, "node"))
	if err != nil {
		return err
	}
	defer n.Kill()
	var mu sync.Mutex
	rejected := "" // the ID of the first upload of the job learned, which has too many parts
	waiting := map[string]bool{}
	s.store.Meet(func(q s3op.Request) released.Trouble {
		mu.Lock()
		defer mu.Unlock()
		if rejected == "" && to(q, s3op.UploadPart, "learned") {
			rejected = q.Query.Get("uploadId")
		}
		held := q.Op == s3op.UploadPart && q.Query.Get("uploadId") != rejected && q.Query.Get("partNumber") != "1"
		if held {
			waiting[q.Key] = true
		}
		return released.Trouble{Held: held}
	})
	strict := func(job string) string {
		const usual = released.DestinationEndpoint + "&path_style=true"
		return strings.Replace(destination(job), usual, released.StrictEndpoint, 1)
	}
	options := fmt.Sprintf("&path_style=false&part_size=32MiB&max_parts=%d", released.StrictMaxParts)
	err = errors.Join(
		s.add(n, "running", "learned", source(1, 70<<20), strict("learned")),
		s.add(n, "running", "declared", source(1, 70<<20), strict("declared")+options),
		released.Eventually("both uploads are open", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return len(waiting) == 2
		}),
	)
	s.states = [][]string{{"node"}}
	return err
}
