package destinations

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestASwitchConcernsTheBucketThatItRetired(t *testing.T) {
	bucketOn := func(server string) fsm.Location { return fsm.Location{Server: server, Path: []byte("b/")} }
	for protected, want := range map[int64]bool{0: false, 1: true} {
		e := entry{Writer: fsm.Writer{Source: bucketOn("old"), Protected: protected}, at: bucketOn("new")}
		if got := e.concerns(bucketOn("old")); got != want {
			t.Errorf("concerns() = %v for an entry with Protected %d, want %v", got, protected, want)
		}
	}
}
