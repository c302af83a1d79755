package play

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/oracle"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// tapDeeds are the faults that a tap injects.
var tapDeeds = []Deed{Overtake, Recreate, LoseAnswer, Garble, Delay, Pin, Linger, Straggle, Take}

// delay is how long the fault Delay holds a read.
const delay = time.Second

// tapFault is the state of one such fault.
type tapFault struct {
	Step
	requests int             // the number of requests for the key so far, to both stores
	written  bool            // whether the destination has been sent a copy
	done     map[string]bool // the methods for which a fault that happens once has happened
}

// once reports whether the fault has not happened yet for a method.
func (f *tapFault) once(method string) bool {
	if f.done == nil {
		f.done = map[string]bool{}
	}
	first := !f.done[method]
	f.done[method] = true
	return first
}

// tap sits between a bucket's front and its fake server. It checks each deletion at the source at the
// moment it happens, and injects the faults that aim at that moment.
type tap struct {
	*mover
	inner    http.Handler
	atSource bool
}

// ServeHTTP implements http.Handler.
func (t *tap) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The lock must not be held while the client is sending or receiving.
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	if t.delays(s3op.Parse(r)) {
		time.Sleep(delay)
	}
	held := httptest.NewRecorder()
	if lost := t.serve(held, r, body); lost {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), held.Header())
	w.WriteHeader(held.Code)
	_, _ = w.Write(held.Body.Bytes()) // the client may have disconnected
}

// delays reports whether a request is the first read of a key with the fault Delay.
func (t *tap) delays(q s3op.Request) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.taps[q.Key]
	return f != nil && f.Do == Delay && t.atSource && q.Op == s3op.GetObject && f.once("")
}

// serve serves one request, and reports whether its response is to be lost.
func (t *tap) serve(w http.ResponseWriter, r *http.Request, body []byte) (lost bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := s3op.Parse(r)
	f := t.taps[q.Key]
	if f == nil {
		f = &tapFault{}
	}
	deletes := t.atSource && q.Op == s3op.DeleteObject
	if t.atSource && q.Op == s3op.DeleteObjects {
		t.note(errors.New("a batch of deletions at the source, which this tap cannot check"))
	}
	if deletes && t.IgnoresIfMatch {
		r.Header.Del("If-Match")
		// The request was on its way during the write, for example when the job was paused. No client
		// can protect that write, so the request counts as having arrived before it.
		if t.unseen[q.Key] {
			w.WriteHeader(http.StatusNoContent)
			return false
		}
	}
	if !t.atSource && t.Unconditional && (r.Method == http.MethodPut || r.Method == http.MethodPost) {
		r.Header.Del("If-Match")
		r.Header.Del("If-None-Match")
	}
	if t.atSource && q.Op == s3op.HeadObject {
		delete(t.unseen, q.Key)
	}
	// No later request is certain to precede the deletion.
	last := deletes || t.From == "disk" && f.written && q.Op == s3op.HeadObject
	f.written = f.written || q.Op == s3op.PutObject
	switch f.requests++; {
	// No client can protect a write that comes just before a deletion without a condition.
	case f.Do == Overtake && (f.requests >= f.Size || last) && !(deletes && t.IgnoresIfMatch) && f.once(""):
		t.note(t.overtake(f.Step))
	case f.Do == Garble && !t.atSource && q.Op == s3op.PutObject:
		body = altered(body)
		maps.DeleteFunc(r.Header, func(name string, _ []string) bool {
			return t.To != "oss" && (name == "Content-Md5" || strings.HasPrefix(name, "X-Amz-Checksum-"))
		})
	case f.Do == Linger && deletes && f.once(""):
		late := r.Clone(context.Background())
		late.Body = http.NoBody
		t.lingering = append(t.lingering, func() { t.forward(httptest.NewRecorder(), late, q.Key, true) })
		w.WriteHeader(http.StatusGatewayTimeout)
		return false
	case f.Do == Straggle && !t.atSource && q.Op == s3op.PutObject && f.once(""):
		late := r.Clone(context.Background())
		late.Body = io.NopCloser(bytes.NewReader(body))
		t.straggling = append(t.straggling, func() { t.inner.ServeHTTP(httptest.NewRecorder(), late) })
		w.WriteHeader(http.StatusGatewayTimeout)
		return false
	case f.Do == Pin && deletes:
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>as the sequence wants it</Message></Error>")
		return false
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	if data, deleted := t.forward(w, r, q.Key, deletes); deleted && f.Do == Recreate && f.once("") {
		t.note(t.supply(q.Key, len(data), false))
		return true
	}
	if data, exists := read(t.dst, q.Key); exists && f.Do == Take && !t.atSource && q.Op == s3op.PutObject && f.once("") {
		t.taken[q.Key] = data
		t.note(t.dst.remove(q.Key))
	}
	return f.Do == LoseAnswer && (deletes || q.Op == s3op.PutObject) && f.once(r.Method)
}

// forward passes a request to the server. If that deletes the source object, it checks the deletion
// and returns the content.
func (t *tap) forward(w http.ResponseWriter, r *http.Request, key string, deletes bool) (data []byte, deleted bool) {
	data, existed := read(t.src, key)
	t.inner.ServeHTTP(w, r)
	if _, exists := read(t.src, key); !deletes || !existed || exists {
		return nil, false
	}
	t.deleted(key, data)
	return data, true
}

// deleted checks a deletion at the source before the program learns of it.
func (t *tap) deleted(key string, data []byte) {
	if key == t.killAt {
		t.kill()
	}
	t.oracle.Took(key, data)
	if copied, ok := read(t.dst, key); (!ok || !bytes.Equal(copied, data)) && !bytes.Equal(t.taken[key], data) {
		what := fmt.Sprintf("was deleted at the source as %.10q while the destination had %.10q", data, copied)
		t.found = append(t.found, oracle.Breach{Promise: oracle.Survives, Key: key, What: what})
	}
}

// deliver sends delayed requests, and forgets them.
func deliver(requests *[]func()) {
	for _, send := range *requests {
		send()
	}
	*requests = nil
}

// deliverWrites delivers the straggling writes.
func (m *mover) deliverWrites() {
	m.mu.Lock()
	defer m.mu.Unlock()
	deliver(&m.straggling)
}

// note records the failure of a fault's write.
func (t *tap) note(err error) {
	if err != nil {
		t.writerErr = err
	}
}

// overtake gives a source object new content of the same size. With s.Old, a file is changed in
// place and gets its modification time back.
func (t *tap) overtake(s Step) error {
	now, written := t.history.Now(s.Key)
	if !written {
		return nil
	}
	d, isDisk := t.src.(*disk)
	if _, exists := read(t.src, s.Key); !exists || !isDisk || !s.Old {
		return t.supply(s.Key, len(now.Data), s.Old)
	}
	now.Data = t.content(len(now.Data))
	return t.history.Change(s.Key, &now, func() error {
		if err := os.WriteFile(d.path(s.Key), now.Data, 0o644); err != nil {
			return err
		}
		return os.Chtimes(d.path(s.Key), now.Modified, now.Modified)
	})
}
