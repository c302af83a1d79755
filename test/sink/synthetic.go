package sink

import (
	"crypto/md5"
	"encoding/hex"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// synthetic serves buckets that were never written. Every object of one size has the same content: a block of
// pseudo-random bytes, repeated.
type synthetic struct {
	changeEvery atomic.Int64  // see ChangeSynthetic; 0 means that no object has changed
	later       time.Duration // see Options.SyntheticLater

	mu        sync.Mutex
	templates map[[2]int64]*object // by size and part size
	names     map[string][]string  // sorted keys, by kind and count; see synNames
	other     map[string][]string  // the same keys, sorted by Options.Order
}

const synBlock = 1 << 20

// synTime returns the modification time of all synthetic objects.
func synTime() time.Time { return time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC) }

// synBucket holds the parameters encoded in a synthetic bucket's name.
type synBucket struct {
	kind     string // kind of keys (see synNames); "" means numbered keys
	n, size  int64  // number of objects, and bytes per object
	partSize int64  // bytes per part; 0 means that the objects were uploaded in one request
	zipf     bool   // size is that of the largest object; see ZipfSize
}

// parseSynthetic parses a synthetic bucket's name, which has the form syn[zipf][KIND]COUNT-SIZE[-PARTSIZE].
func parseSynthetic(name string) (b synBucket, ok bool) {
	rest, ok := strings.CutPrefix(name, "syn")
	if !ok {
		return b, false
	}
	rest, b.zipf = strings.CutPrefix(rest, "zipf")
	number := strings.TrimLeft(rest, "abcdefghijklmnopqrstuvwxyz")
	b.kind = rest[:len(rest)-len(number)]
	objects, size, _ := strings.Cut(number, "-")
	size, partSize, multipart := strings.Cut(size, "-")
	var err1, err2 error
	b.n, err1 = strconv.ParseInt(objects, 10, 64)
	b.size, err2 = strconv.ParseInt(size, 10, 64)
	if multipart {
		b.partSize, _ = strconv.ParseInt(partSize, 10, 64)
		if b.partSize <= 0 || b.size <= 0 || (b.size-1)/b.partSize >= maxParts {
			return b, false
		}
	}
	most := int64(1e9)
	if b.kind != "" {
		most = maxNames
		if synNames(b.kind) == nil {
			return b, false
		}
	}
	return b, err1 == nil && err2 == nil && b.n >= 0 && b.n <= most && b.size >= 0
}

const synDigits = 9

// SyntheticKey returns the key of object i in a synthetic bucket with numbered keys.
func SyntheticKey(i int64) string {
	digits := strconv.FormatInt(i, 10)
	return "k" + strings.Repeat("0", synDigits-len(digits)) + digits
}

// keys returns a function that maps an index to the bucket's key at that position in byte order.
func (s *synthetic) keys(b synBucket) func(i int64) string {
	if b.kind == "" {
		return SyntheticKey
	}
	names := s.namesOf(b)
	return func(i int64) string { return names[i] }
}

func (s *synthetic) object(b synBucket, key string) *object {
	at := s.keys(b)
	i := searchKeys(b.n, func(i int64) bool { return at(i) >= key })
	if i == b.n || at(i) != key {
		return nil
	}
	return s.nth(b, i)
}

// ChangeSynthetic makes every nth object of the synthetic buckets one byte longer.
func (s *Server) ChangeSynthetic(n int64) { s.syn.changeEvery.Store(n) }

func (s *synthetic) isChanged(i int64) bool {
	n := s.changeEvery.Load()
	return n > 0 && i%n == 0
}

// nth returns object i of b.
func (s *synthetic) nth(b synBucket, i int64) *object {
	b = b.at(i)
	if s.isChanged(i) {
		b.size++
	}
	return s.template(b)
}

// ZipfSize returns the size of object i of n in a "synzipf" bucket. The sizes fall from largest to 1 KiB as
// a power of their rank, and the ranks are scattered over the keys.
func ZipfSize(i, n, largest int64) int64 {
	const scatter = 1_000_000_007 // a prime above every count
	rank, exponent := float64((i+n/3)*scatter%n+1), math.Log(float64(largest)/1024)/math.Log(float64(max(n, 2)))
	return int64(math.Round(float64(largest) / math.Pow(rank, exponent)))
}

// at returns a bucket whose objects are all like object i of b.
func (b synBucket) at(i int64) synBucket {
	if b.zipf {
		if b.size = ZipfSize(i, b.n, b.size); b.size <= b.partSize {
			b.partSize = 0
		}
	}
	return b
}

// template returns the attributes that all objects of a bucket share. The result is cached, and the
// caller must not modify it.
func (s *synthetic) template(b synBucket) *object {
	s.mu.Lock()
	defer s.mu.Unlock()
	shape := [2]int64{b.size, b.partSize}
	if o, ok := s.templates[shape]; ok {
		return o
	}
	o := &object{size: b.size, at: synTime().Add(s.later), meta: http.Header{"Content-Type": {"application/octet-stream"}}}
	if b.partSize == 0 {
		o.etag = synMD5(0, b.size)
	} else {
		for from := int64(0); from < b.size; from += b.partSize {
			n := min(b.partSize, b.size-from)
			o.parts = append(o.parts, Part{Size: n, MD5: synMD5(from, n)})
		}
		o.etag = multipartETag(o.parts)
	}
	if s.templates == nil {
		s.templates = map[[2]int64]*object{}
	}
	s.templates[shape] = o
	return o
}

// synMD5 returns the MD5 of bytes [from, from+n) of the synthetic content, in hex.
func synMD5(from, n int64) string {
	h := md5.New()
	WriteSynthetic(h, from, n)
	return hex.EncodeToString(h.Sum(nil))
}

// synContent returns the block that synthetic objects repeat.
var synContent = sync.OnceValue(func() []byte {
	block := make([]byte, synBlock)
	rand.NewChaCha8([32]byte{}).Read(block)
	return block
})

// WriteSynthetic writes bytes [from, from+n) of the content of a synthetic object. It returns the
// number of bytes written, which is less than n if w fails.
func WriteSynthetic(w io.Writer, from, n int64) (sent int64) {
	block := synContent()
	for n > 0 {
		off := from % synBlock
		m, err := w.Write(block[off : off+min(n, synBlock-off)])
		sent += int64(m)
		if err != nil {
			return sent
		}
		from, n = from+int64(m), n-int64(m)
	}
	return sent
}
