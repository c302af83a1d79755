//go:build integration

package e2e_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/doubt"
)

func importOf(p *doubt.Pair) (c command, args []string) {
	return command{env: p.Env}, []string{"import", p.Source, p.Destination, "--yes", "--json"}
}

// TestAlteredObjectIsCopiedByNextPass: the first pass finds an object altered; the second copies it, the third has nothing to do.
func TestAlteredObjectIsCopiedByNextPass(t *testing.T) {
	doubt.Pairs(t, func(t *testing.T, p *doubt.Pair) {
		p.AtCheck(func(*http.Request) { p.Alter(t) })
		c, args := importOf(p)
		if doc := c.run(t, args...).document(t); !slices.Equal(errorKeys(doc), []string{doubt.Key}) {
			t.Fatalf("pass 1 found nothing wrong: %+v", doc)
		}
		doc := c.run(t, args...).want(t, 0).document(t)
		p.Equal(t)
		if doc.Objects["copied"] != 1 || doc.Objects["skipped"] != 2 {
			t.Errorf("pass 2: object counts = %v, want 1 copied and 2 skipped", doc.Objects)
		}
		if doc := c.run(t, args...).want(t, 0).document(t); doc.Objects["skipped"] != 3 {
			t.Errorf("pass 3: object counts = %v, want 3 skipped", doc.Objects)
		}
	})
}

// TestRefusedObjectIsCopiedByNextPass: what the first pass cannot write stands there in an older version of the same size.
func TestRefusedObjectIsCopiedByNextPass(t *testing.T) {
	doubt.Pairs(t, func(t *testing.T, p *doubt.Pair) {
		p.PutOlder(t)
		p.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPut || !strings.HasSuffix(r.URL.Path, "/"+doubt.Key) {
				return false
			}
			_, _ = io.Copy(io.Discard, r.Body) // so that the answer arrives
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, `<?xml version="1.0"?><Error><Code>InvalidArgument</Code><Message>no</Message></Error>`)
			return true
		})
		c, args := importOf(p)
		if doc := c.run(t, args...).document(t); !slices.Equal(errorKeys(doc), []string{doubt.Key}) {
			t.Fatalf("pass 1: result = %+v, want only %q to fail", doc, doubt.Key)
		}
		p.OnRequest(nil)
		c.run(t, args...).want(t, 0)
		p.Equal(t)
	})
}

// TestAlteredBetweenWriteAndCheck: the program is killed before it could check what it wrote, and goes on later, or starts over.
func TestAlteredBetweenWriteAndCheck(t *testing.T) {
	busy.Parallel(t)
	for name, how := range map[string][]string{"goes on": nil, "starts over": {"--restart"}} {
		t.Run(name, func(t *testing.T) {
			doubt.Pairs(t, func(t *testing.T, p *doubt.Pair) {
				checking := make(chan struct{})
				p.AtCheck(func(r *http.Request) {
					close(checking)
					<-r.Context().Done()
				})
				c, args := importOf(p)
				run := c.start(t, args...)
				select {
				case <-checking:
				case <-time.After(runTimeout):
					t.Fatal("nothing is checked")
				}
				run.Kill()
				p.Alter(t)
				doc := c.run(t, append(args, how...)...).want(t, 0).document(t)
				p.Equal(t)
				if how == nil && doc.Objects["copied"] != 3 {
					t.Errorf("object counts = %v, want 3 copied", doc.Objects)
				}
			})
		})
	}
}

// TestQuietChangesAreFoundByNextPass: between two passes somebody writes over an object, or puts a file with an old time of its own to the
// source. Sizes stay.
func TestQuietChangesAreFoundByNextPass(t *testing.T) {
	doubt.Pairs(t, func(t *testing.T, p *doubt.Pair) {
		c, args := importOf(p)
		c.run(t, args...).want(t, 0)
		p.PutOther(t)
		doc := c.run(t, args...).want(t, 0).document(t)
		p.Equal(t)
		if doc.Objects["copied"] != 1 || doc.Objects["skipped"] != 2 {
			t.Errorf("object counts = %v, want 1 copied and 2 skipped", doc.Objects)
		}
	})
	t.Run("file with an old time", func(t *testing.T) {
		p := doubt.None(t)
		c, args := importOf(p)
		c.run(t, args...).want(t, 0)
		path := filepath.Join(p.Source, doubt.Key)
		was, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		other := bytes.ToUpper(was)
		older := time.Now().Add(-60 * 24 * time.Hour)
		if err := errors.Join(os.WriteFile(path, other, 0o600), os.Chtimes(path, older, older)); err != nil {
			t.Fatal(err)
		}
		c.run(t, args...).want(t, 0)
		if o := p.Bucket.Get(doubt.Key); !bytes.Equal(o.Data, other) {
			t.Errorf("the destination holds %q", o.Data)
		}
	})
}
