// Package memstore is an object store in memory with programmable faults, for the tests of the engine.
package memstore

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/minio/crc64nvme"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Store is an object store in memory with programmable faults. It is a Source and a Destination;
// Multipart, Disk and Copier add abilities. Its fields may be changed before it is used.
type Store struct {
	Caps     store.Capabilities
	Page     int                                   // keys per page, unless the caller sets a limit
	Now      func() time.Time                      // the store's clock
	ETags    bool                                  // objects have ETags
	Reports  bool                                  // responses include checksums
	Show     func(store.Checksums) store.Checksums // selects the checksums in responses; nil for all
	Checks   bool                                  // a body that differs from its declared checksums is rejected
	MinPart  int64                                 // part limits
	MaxPart  int64
	MaxParts int
	Want     [2]bool                                         // whether WantSums returns MD5 and CRC64NVME
	Line     func(ctx context.Context, op, key string) error // the network; an error ends a call before it reaches the store

	Location string

	Mu         sync.Mutex
	Objects    map[string]*Object
	Uploads    map[string]*Upload
	Faults     []*Fault
	Calls      map[string]int
	ids        int
	Readers    int // readers not closed
	Writes     int // writes in flight
	Peak       int // most writes in flight at once
	Unfinished int // Ranged neither committed nor aborted
	Writings   map[string]int
}

// Object is a stored object with its content.
type Object struct {
	store.Object
	Data []byte
}

// Upload is an open multipart upload.
type Upload struct {
	Key   string
	Began time.Time
	opts  store.PutOptions
	Parts map[int]Part
}

// Part is an uploaded part with its content.
type Part struct {
	store.Part
	Data []byte
}

// Fault changes what happens to some calls.
type Fault struct {
	Op     string // see Store's methods: stat, open, list, put, delete, create, uploads, part, parts, complete, abort, copy, copypart, ranged, writeat, commit
	Key    string // "" is any key
	Nth    int    // the first matching call that is affected, counted from 1; 0 means 1
	Times  int    // the number of calls affected; 0 means 1, and a negative value all
	Err    error  // returned by the call or, with Body, by the reader at offset At
	Late   bool   // Err is returned after the call has taken effect, like a lost response
	Body   bool   // Err, Do and Short apply to the reader that Open returned, at offset At
	Short  bool   // the reader ends early, at offset At
	At     int64  // offset in the body
	Flip   bool   // the byte at offset At is corrupted
	Lose   bool   // the write is acknowledged and forgotten
	Do     func() // called when the fault applies; may call the store only if Body is set
	seen   int    // matching calls so far
	Struck int    // calls affected so far
}

// New returns a store that behaves as S3 does: byte order, conditions, pinned reads, MD5 ETags, metadata.
func New() *Store {
	var ticks int
	base := time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)
	s := &Store{
		Caps: store.Capabilities{Scheme: "mem", Order: store.OrderBytes, Conditional: true, Pinned: true, Metadata: true,
			ModTimeUnit: time.Millisecond, ListsByKeys: true, MaxKey: 1024},
		Page: 1000, ETags: true, Reports: true, MinPart: 5, MaxPart: 1 << 30, MaxParts: 10000, Want: [2]bool{true, false},
		Objects: map[string]*Object{}, Uploads: map[string]*Upload{}, Calls: map[string]int{}, Writings: map[string]int{},
	}
	s.Now = func() time.Time { // only called with s.mu held
		ticks++
		return base.Add(time.Duration(ticks) * time.Second)
	}
	return s
}

// NewDisk returns a store that behaves as a local disk does: exact times, no ETags, no sums, no pinned reads.
func NewDisk() *Disk {
	s := New()
	s.Caps = store.Capabilities{Scheme: "memdisk", Order: store.OrderBytes, ExactModTime: true, ModTimeUnit: time.Nanosecond,
		HashedBeforeWrite: true, MaxKey: 4096}
	s.ETags, s.Reports = false, false
	return &Disk{s}
}

// Place implements store.PathBacked.
func (s *Store) Place() string { return s.Location }

// Fail adds a fault.
func (s *Store) Fail(f Fault) *Fault {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	f.Nth = max(f.Nth, 1)
	if f.Times == 0 {
		f.Times = 1
	}
	s.Faults = append(s.Faults, &f)
	return s.Faults[len(s.Faults)-1]
}

// fault counts a call and returns the fault that applies to it, or nil. s.Mu is held.
func (s *Store) fault(op, key string) *Fault {
	s.Calls[op]++
	var hit *Fault
	for _, f := range s.Faults {
		if f.Op != op || f.Key != "" && f.Key != key {
			continue
		}
		f.seen++
		if hit == nil && f.seen >= f.Nth && (f.Times < 0 || f.Struck < f.Times) {
			f.Struck++
			hit = f
		}
	}
	if hit != nil && hit.Do != nil && !hit.Body {
		hit.Do()
	}
	return hit
}

// Enter counts a call; a non-nil error ends it.
func (s *Store) Enter(ctx context.Context, op, key string) (*Fault, error) {
	if err := ctx.Err(); err != nil {
		return nil, &store.Error{Op: op, Key: key, Class: store.Canceled, Err: err}
	}
	if s.Line != nil {
		if err := s.Line(ctx, op, key); err != nil {
			return nil, err
		}
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	f := s.fault(op, key)
	if f != nil && f.Err != nil && !f.Late && !f.Body {
		return nil, f.Err
	}
	return f, nil
}

// Leave returns the error of a call whose response is lost.
func (f *Fault) Leave() error {
	if f != nil && f.Late {
		return f.Err
	}
	return nil
}

// Error makes a classified error.
func Error(op, key string, class store.Class, format string, args ...any) error {
	return &store.Error{Op: op, Key: key, Class: class, Err: fmt.Errorf(format, args...)}
}

// Count returns how often an operation was called.
func (s *Store) Count(op string) int {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.Calls[op]
}

// Set stores an object as another client would.
func (s *Store) Set(key string, data []byte, change ...func(*store.Object)) store.Object {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.Keep(key, data, store.PutOptions{}, change...)
}

// Remove deletes an object as another client would.
func (s *Store) Remove(key string) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	delete(s.Objects, key)
}

// Data returns the content of an object, nil if there is none.
func (s *Store) Data(key string) []byte {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if o := s.Objects[key]; o != nil {
		return o.Data
	}
	return nil
}

// Listed returns an object as a listing shows it.
func (s *Store) Listed(key string) store.Object {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	o := s.Objects[key].Object
	o.Meta = nil
	return o
}

// Leftovers describes the readers, uploads and writes that are still open, or returns "".
func (s *Store) Leftovers() string {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Readers == 0 && len(s.Uploads) == 0 && s.Unfinished == 0 && s.Writes == 0 {
		return ""
	}
	return fmt.Sprintf("%d readers, %d uploads, %d ranged, %d writes", s.Readers, len(s.Uploads), s.Unfinished, s.Writes)
}

// Shown returns the checksums that a response includes.
func (s *Store) Shown(c store.Checksums) store.Checksums {
	if s.Show == nil {
		return c
	}
	return s.Show(c)
}

// Sums returns the sums that an S3 store would show of content.
func Sums(data []byte) store.Checksums {
	m := md5.Sum(data)
	return store.Checksums{MD5: string(m[:]), CRC64NVME: string(binary.BigEndian.AppendUint64(nil, crc64nvme.Checksum(data)))}
}

// Keep stores content. s.Mu is held.
func (s *Store) Keep(key string, data []byte, opts store.PutOptions, change ...func(*store.Object)) store.Object {
	meta := store.Metadata{User: map[string]string{}}
	if s.Caps.Metadata {
		meta = opts.Meta
		user := map[string]string{}
		for k, v := range opts.Meta.User {
			user[k] = v
		}
		meta.User = user
	}
	o := &Object{Data: bytes.Clone(data), Object: store.Object{Key: key, Size: int64(len(data)), ModTime: s.Now(), Meta: &meta}}
	if o.Data == nil {
		o.Data = []byte{}
	}
	if s.Caps.ExactModTime {
		o.Kind, o.Target = opts.Kind, opts.Target
		if !opts.ModTime.IsZero() {
			o.ModTime = opts.ModTime
		}
	} else if strings.HasSuffix(key, "/") && len(data) == 0 {
		o.Kind = store.KindDir
	}
	if s.Reports {
		o.Sums = s.Shown(Sums(data))
	}
	if s.ETags {
		m := md5.Sum(data)
		o.ETag = hex.EncodeToString(m[:])
	}
	for _, f := range change {
		f(&o.Object)
	}
	s.Objects[key] = o
	return o.Object
}

// Abilities implements store.Source.
func (s *Store) Abilities() store.Capabilities { return s.Caps }

// WantSums implements store.Destination.
func (s *Store) WantSums() store.SumKinds {
	return store.SumKinds{MD5: s.Want[0], CRC64NVME: s.Want[1]}
}

// Check implements store.Source.
func (s *Store) Check(ctx context.Context) (time.Time, error) {
	if _, err := s.Enter(ctx, "check", ""); err != nil {
		return time.Time{}, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.Now(), nil
}

// Stat implements store.Source.
func (s *Store) Stat(ctx context.Context, key string) (store.Object, error) {
	if _, err := s.Enter(ctx, "stat", key); err != nil {
		return store.Object{}, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	o := s.Objects[key]
	if o == nil {
		return store.Object{}, Error("stat", key, store.NotFound, "no such key")
	}
	return o.Object, nil
}

// Open implements store.Source.
func (s *Store) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	f, err := s.Enter(ctx, "open", key)
	if err != nil {
		return nil, store.Object{}, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	o := s.Objects[key]
	switch {
	case o == nil:
		return nil, store.Object{}, Error("open", key, store.NotFound, "no such key")
	case opts.IfMatch != "" && s.Caps.Pinned && opts.IfMatch != o.ETag:
		return nil, store.Object{}, Error("open", key, store.Precondition, "the object has another ETag")
	case opts.Offset > o.Size:
		return nil, store.Object{}, Error("open", key, store.Permanent, "offset beyond the end")
	}
	data := o.Data[opts.Offset:]
	if opts.Length >= 0 {
		data = data[:min(opts.Length, int64(len(data)))]
	}
	s.Readers++
	return &memReader{s: s, ctx: ctx, data: data, fault: f}, o.Object, nil
}

// memReader reads a snapshot of an object.
type memReader struct {
	s      *Store
	ctx    context.Context
	data   []byte
	off    int64
	fault  *Fault
	closed bool
}

func (r *memReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	end := int64(len(r.data))
	if f := r.fault; f != nil && (f.Body || f.Short) {
		if r.off >= f.At {
			if f.Do != nil && f.Body {
				f.Do()
			}
			r.fault = nil
			if f.Short {
				r.data = r.data[:min(r.off, end)]
				return 0, io.EOF
			}
			if f.Err != nil {
				return 0, f.Err
			}
		} else {
			end = min(end, f.At)
		}
	}
	if r.off >= int64(len(r.data)) {
		return 0, io.EOF
	}
	n := copy(p, r.data[r.off:end])
	if f := r.fault; f != nil && f.Flip && f.At >= r.off && f.At < r.off+int64(n) {
		p[f.At-r.off] ^= 1
	}
	r.off += int64(n)
	return n, nil
}

func (r *memReader) Close() error {
	r.s.Mu.Lock()
	defer r.s.Mu.Unlock()
	if !r.closed {
		r.closed = true
		r.s.Readers--
	}
	return nil
}

// Close implements store.Source.
func (s *Store) Close() error { return nil }

// take reads a body as a server does and applies a fault to it.
func (s *Store) take(ctx context.Context, op, key string, body store.Body, f *Fault) ([]byte, error) {
	s.Mu.Lock()
	s.Writes++
	s.Peak = max(s.Peak, s.Writes)
	s.Mu.Unlock()
	defer func() {
		s.Mu.Lock()
		s.Writes--
		s.Mu.Unlock()
	}()
	data := bytes.Clone(body.Bytes)
	if body.Bytes == nil && body.Reader != nil {
		var err error
		if data, err = io.ReadAll(io.LimitReader(body.Reader, body.Size)); err != nil {
			// As HTTP clients do, the cause is lost.
			return nil, Error(op, key, store.Transient, "send body: %s", err.Error())
		}
	}
	if int64(len(data)) != body.Size {
		return nil, Error(op, key, store.Transient, "body of %d bytes, %d announced", len(data), body.Size)
	}
	if err := ctx.Err(); err != nil {
		return nil, &store.Error{Op: op, Key: key, Class: store.Canceled, Err: err}
	}
	if f != nil && f.Flip && f.At < int64(len(data)) {
		data[f.At] ^= 1
	}
	if s.Checks {
		if equal, known, by := Sums(data).Match(body.Sums); known && !equal {
			return nil, Error(op, key, store.Mismatch, "the %s sent does not fit the body", by)
		}
	}
	return data, nil
}

// allowed checks a condition. s.Mu is held.
func (s *Store) allowed(op, key string, c store.Condition) error {
	if !s.Caps.Conditional && !s.Caps.ExactModTime { // a file system can tell whether a name is taken
		return nil
	}
	o := s.Objects[key]
	if c.Absent && o != nil || c.ETag != "" && (o == nil || o.ETag != c.ETag) {
		return Error(op, key, store.Precondition, "condition not met")
	}
	return nil
}

// Put implements store.Destination.
func (s *Store) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	f, err := s.Enter(ctx, "put", key)
	if err != nil {
		return store.Object{}, err
	}
	data, err := s.take(ctx, "put", key, body, f)
	if err != nil {
		return store.Object{}, err
	}
	if opts.BeforeCommit != nil {
		if err := opts.BeforeCommit(); err != nil {
			return store.Object{}, err
		}
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if err := s.allowed("put", key, opts.Condition); err != nil {
		return store.Object{}, err
	}
	s.Writings[key]++
	o := s.Keep(key, data, opts)
	if f != nil && f.Lose {
		delete(s.Objects, key)
	}
	return o, f.Leave()
}

// Delete implements store.Destination.
func (s *Store) Delete(ctx context.Context, key string) error {
	f, err := s.Enter(ctx, "delete", key)
	if err != nil {
		return err
	}
	s.Remove(key)
	return f.Leave()
}

// memLister lists what the store holds when Next is called.
type memLister struct {
	s    *Store
	opts store.ListOptions
	from string
	done bool
}

// List implements store.Source.
func (s *Store) List(opts store.ListOptions) store.Lister {
	return &memLister{s: s, opts: opts, from: opts.From}
}

func (l *memLister) Next(ctx context.Context) ([]store.Object, error) {
	if _, err := l.s.Enter(ctx, "list", ""); err != nil {
		return nil, err
	}
	if l.done {
		return nil, io.EOF
	}
	l.s.Mu.Lock()
	defer l.s.Mu.Unlock()
	var keys []string
	for k := range l.s.Objects {
		if k >= l.from && (l.opts.To == "" || k < l.opts.To) {
			keys = append(keys, k)
		}
	}
	sort.Strings(keys)
	size := l.opts.Page
	if size <= 0 || size > l.s.Page {
		size = l.s.Page
	}
	if len(keys) == 0 {
		l.done = true
		return nil, io.EOF
	}
	keys = keys[:min(size, len(keys))]
	l.from = store.Next(keys[len(keys)-1])
	page := make([]store.Object, len(keys))
	for i, k := range keys {
		page[i] = l.s.Objects[k].Object
		page[i].Meta = nil
	}
	return page, nil
}

func (l *memLister) Close() error {
	l.done = true
	return nil
}

// ErrLostAnswer is the error of a request whose response is lost.
var ErrLostAnswer = errors.New("connection reset")

// Alter changes a byte of an object at rest: size, times and metadata stay.
func (s *Store) Alter(key string) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	o := *s.Objects[key]
	o.Data = slices.Clone(o.Data)
	o.Data[len(o.Data)/2] ^= 1
	if s.Reports {
		o.Sums = s.Shown(Sums(o.Data))
	}
	if s.ETags {
		m := md5.Sum(o.Data)
		o.ETag = hex.EncodeToString(m[:])
	}
	s.Objects[key] = &o
}

// Clock reads the store's clock.
func (s *Store) Clock() time.Time {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.Now()
}

// Mem returns s. Through it, a type that embeds a Store reveals that store.
func (s *Store) Mem() *Store { return s }
