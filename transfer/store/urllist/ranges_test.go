package urllist

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestOpenReturnsItsRangeWhateverTheServerSends gives each request for a range a random other one.
func TestOpenReturnsItsRangeWhateverTheServerSends(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random, data := rand.New(rand.NewPCG(seed, 1)), []byte("0123456789")
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Range") != "" {
			r.Header.Set("Range", "bytes="+r.URL.RawQuery)
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
	})
	s := openWith(t, nil, store.Credentials{})
	for range 200 {
		first := random.IntN(len(data))
		end := first + 1 + random.IntN(len(data)-first)
		key := fmt.Sprintf("%s?%d-%d", server.URL, first+random.IntN(3)-1, end+random.IntN(3)-2)
		r, o, err := s.Open(t.Context(), key, store.OpenOptions{Offset: int64(first), Length: int64(end - first)})
		if err != nil {
			t.Fatalf("Open(%s) at %d to %d: error = %v, want nil", key, first, end, err)
		}
		got, err := io.ReadAll(r)
		r.Close()
		if err != nil || !bytes.Equal(got, data[first:end]) || o.Size != int64(len(data)) {
			t.Fatalf("Open(%s) = %q of %d bytes, %v; want %q", key, got, o.Size, err, data[first:end])
		}
	}
}

func TestEmptyObjectIsNoFaultOfItsHost(t *testing.T) {
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Range") != "" {
			w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
		}
	})
	s := openWith(t, nil, store.Credentials{})
	if o, err := s.Stat(t.Context(), server.URL); err != nil || o.Size != 0 || s.faults.of(server.URL) != 0 {
		t.Errorf("Stat() = size %d, %v, with faults %b; want 0, nil and none", o.Size, err, s.faults.of(server.URL))
	}
}

func TestHostFaultsAreBounded(t *testing.T) {
	var h hostFaults
	for i := range maxFaultyHosts + 10 {
		h.add(fmt.Sprintf("http://h%d/a", i), badRanges)
	}
	h.add("http://LAST/a", badRanges)
	h.add("http://last/b", badValidators)
	if got := h.of("http://last/c"); len(h.hosts) != maxFaultyHosts || got != badRanges|badValidators {
		t.Errorf("%d hosts, the last with faults %b; want %d and both", len(h.hosts), got, maxFaultyHosts)
	}
}
