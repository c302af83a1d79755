package sink

import (
	"cmp"
	"encoding/base64"
	"encoding/xml"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/google/btree"
)

const stamp = "2006-01-02T15:04:05.000Z"

// bucket holds objects and a sorted index of their keys.
type bucket struct {
	objects  map[string]*object
	keys     *btree.BTreeG[string]
	last     *object
	numbered []*object // see Options.Numbered
	other    []string  // keys sorted by Options.Order; nil until a listing needs them
}

func newBucket() *bucket {
	return &bucket{objects: map[string]*object{}, keys: btree.NewOrderedG[string](32)}
}

// put stores an object. Consecutive identical objects share one record, so that millions of
// synthetic objects fit in memory.
func (b *bucket) put(key string, o *object) {
	if b.last != nil && b.last.at.Equal(o.at) && reflect.DeepEqual(b.last, o) {
		o = b.last
	}
	b.last, key = o, strings.Clone(key) // do not retain the whole request line
	if slot := b.slot(key); slot != nil {
		*slot = o
		return
	}
	if _, ok := b.objects[key]; !ok {
		b.keys.ReplaceOrInsert(key)
		b.other = nil
	}
	b.objects[key] = o
}

func (b *bucket) remove(key string) *object {
	o := b.get(key)
	if slot := b.slot(key); slot != nil {
		*slot = nil
	}
	delete(b.objects, key)
	b.keys.Delete(key)
	return o
}

// inOrder returns the keys sorted by o.
func (b *bucket) inOrder(o Order) []string {
	if b.other == nil {
		b.other = o.inOrder(slices.Sorted(maps.Keys(b.objects)))
	}
	return b.other
}

// entry is an object or a common prefix in a listing.
type entry struct {
	key    string
	o      *object
	prefix bool // a common prefix
}

// page collects up to limit entries and groups keys into common prefixes.
type page struct {
	prefix, delimiter, after string
	limit                    int
	entries                  []entry
	truncated                bool
}

// add adds the next key and reports whether the page can take more. If the key belongs to a common
// prefix, skipTo sorts after all keys with that prefix. Otherwise skipTo is "".
func (p *page) add(key string, o *object) (skipTo string, more bool) {
	e := entry{key: key, o: o}
	if p.delimiter != "" {
		if i := strings.Index(key[len(p.prefix):], p.delimiter); i >= 0 {
			e = entry{key: key[:len(p.prefix)+i+len(p.delimiter)], prefix: true}
			skipTo = e.key + "\xff\xff\xff\xff" // sorts after every UTF-8 key with this prefix
			if e.key <= p.after {
				return skipTo, true
			}
		}
	}
	if len(p.entries) == p.limit {
		p.truncated = true
		return "", false
	}
	p.entries = append(p.entries, e)
	return skipTo, true
}

func (s *Server) listObjects(w http.ResponseWriter, r *request) *apiError {
	p := page{prefix: r.query.Get("prefix"), delimiter: r.query.Get("delimiter"), limit: 1000}
	if v := r.query.Get("max-keys"); v != "" {
		n, err := strconv.Atoi(v)
		if err != nil || n < 0 {
			return errInvalidArgument
		}
		p.limit = min(n, 1000)
	}
	token, err := base64.URLEncoding.DecodeString(r.query.Get("continuation-token"))
	if err != nil {
		return errInvalidArgument
	}
	p.after = cmp.Or(string(token), r.query.Get("start-after"), r.query.Get("marker"))
	if s.opts.Order != nil && p.delimiter != "" {
		return errNotImplemented
	}
	if b, ok := parseSynthetic(r.bucket); ok {
		s.pageSynthetic(&p, b)
	} else {
		s.pageBucket(&p, r.bucket)
	}
	s.answer(w, renderPage(r, &p, s.opts.MinIO && r.query.Get("metadata") == "true" && r.query.Get("list-type") == "2"))
	return nil
}

func (s *Server) pageSynthetic(p *page, b synBucket) {
	o := s.syn.template(b)
	if s.opts.Order != nil {
		s.pageInOrder(p, s.syn.inOrder(b, s.opts.Order), func(key string) *object {
			if b.zipf {
				return s.syn.object(b, key)
			}
			return o
		})
		return
	}
	at := s.syn.keys(b)
	first := int64(0)
	if p.after != "" {
		first = searchKeys(b.n, func(i int64) bool { return at(i) > p.after })
	}
	first = max(first, searchKeys(b.n, func(i int64) bool { return at(i) >= p.prefix }))
	for i := first; i < b.n; i++ {
		key := at(i)
		if !strings.HasPrefix(key, p.prefix) {
			return
		}
		listed := o
		if b.zipf || s.syn.isChanged(i) {
			listed = s.syn.nth(b, i)
		}
		if _, more := p.add(key, listed); !more {
			return
		}
	}
}

// searchKeys is sort.Search for int64 indexes.
func searchKeys(n int64, f func(i int64) bool) int64 {
	return int64(sort.Search(int(n), func(i int) bool { return f(int64(i)) }))
}

func (s *Server) pageBucket(p *page, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.buckets[name]
	if b == nil || p.limit == 0 {
		return
	}
	if s.opts.Order != nil {
		s.pageInOrder(p, b.inOrder(s.opts.Order), func(key string) *object { return b.objects[key] })
		return
	}
	from := p.prefix
	if p.after != "" {
		from = max(from, p.after+"\x00")
	}
	if len(b.numbered) > 0 && strings.HasPrefix(p.prefix+"k", "k") {
		b.pageNumbered(p, from)
		return
	}
	for skips := true; skips; {
		skips = false
		b.keys.AscendGreaterOrEqual(from, func(key string) (more bool) {
			if !strings.HasPrefix(key, p.prefix) {
				return false
			}
			from, more = p.add(key, b.objects[key])
			skips = more && from != ""
			return more && !skips
		})
	}
}

// renderPage formats a page as a response to ListObjectsV2 or ListObjects, depending on the
// request.
func renderPage(r *request, p *page, withMetadata bool) string {
	encode := escapeXML
	if r.query.Get("encoding-type") == "url" {
		encode = func(k string) string { return strings.ReplaceAll(url.QueryEscape(k), "+", "%20") }
	}
	var b strings.Builder
	b.Grow(300 * (len(p.entries) + 1))
	b.WriteString("<ListBucketResult><Name>" + r.bucket + "</Name><Prefix>" + encode(p.prefix) + "</Prefix>")
	b.WriteString("<KeyCount>" + strconv.Itoa(len(p.entries)) + "</KeyCount><MaxKeys>" + strconv.Itoa(p.limit) + "</MaxKeys>")
	if r.query.Get("encoding-type") == "url" {
		b.WriteString("<EncodingType>url</EncodingType>")
	}
	if p.delimiter != "" {
		b.WriteString("<Delimiter>" + encode(p.delimiter) + "</Delimiter>")
	}
	b.WriteString("<IsTruncated>" + strconv.FormatBool(p.truncated) + "</IsTruncated>")
	if p.truncated && len(p.entries) > 0 {
		last := p.entries[len(p.entries)-1].key
		if r.query.Get("list-type") == "2" {
			b.WriteString("<NextContinuationToken>" + base64.URLEncoding.EncodeToString([]byte(last)) + "</NextContinuationToken>")
		} else {
			b.WriteString("<NextMarker>" + encode(last) + "</NextMarker>")
		}
	}
	// Formatting times is most of the cost of a page, so reuse the result for consecutive objects
	// with the same time.
	var at time.Time
	var formatted, metadata string
	var described *object // the object that metadata describes
	for _, e := range p.entries {
		if e.prefix {
			b.WriteString("<CommonPrefixes><Prefix>" + encode(e.key) + "</Prefix></CommonPrefixes>")
			continue
		}
		if ms := e.o.at.Truncate(time.Millisecond); formatted == "" || !ms.Equal(at) {
			at, formatted = ms, ms.UTC().Format(stamp)
		}
		b.WriteString("<Contents><Key>")
		b.WriteString(encode(e.key))
		b.WriteString("</Key><LastModified>")
		b.WriteString(formatted)
		b.WriteString("</LastModified><ETag>&quot;")
		b.WriteString(e.o.etag)
		b.WriteString("&quot;</ETag>")
		b.WriteString(e.o.sums.listing())
		b.WriteString("<Size>")
		b.WriteString(strconv.FormatInt(e.o.size, 10))
		b.WriteString("</Size><StorageClass>STANDARD</StorageClass>")
		if withMetadata && e.o != described {
			described, metadata = e.o, listedMetadata(e.o)
		}
		b.WriteString(metadata)
		b.WriteString("</Contents>")
	}
	b.WriteString("</ListBucketResult>")
	return b.String()
}

// escapeXML escapes text for XML, with a fast path for text that needs no escaping.
func escapeXML(s string) string {
	plain := true
	for i := 0; i < len(s) && plain; i++ {
		c := s[i]
		plain = c >= 0x20 && c < 0x7f && c != '<' && c != '>' && c != '&' && c != '"' && c != '\''
	}
	if plain {
		return s
	}
	var b strings.Builder
	xml.EscapeText(&b, []byte(s))
	return b.String()
}
