package memstore

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"sort"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Multipart is a Store that takes objects in parts.
type Multipart struct{ *Store }

// PartLimits implements store.MultipartUploader.
func (s Multipart) PartLimits() (smallest, largest int64, most int) {
	return s.MinPart, s.MaxPart, s.MaxParts
}

// CreateUpload implements store.MultipartUploader.
func (s Multipart) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (string, error) {
	f, err := s.Enter(ctx, "create", key)
	if err != nil {
		return "", err
	}
	id := s.Begin(key, opts)
	return id, f.Leave()
}

// Begin opens an upload as CreateUpload or another client would.
func (s Multipart) Begin(key string, opts store.PutOptions) string {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.ids++
	id := fmt.Sprintf("upload-%d", s.ids)
	s.Uploads[id] = &Upload{Key: key, Began: s.Now(), opts: opts, Parts: map[int]Part{}}
	return id
}

// ListUploads implements store.MultipartUploader.
func (s Multipart) ListUploads(ctx context.Context, key string) ([]store.Upload, error) {
	if _, err := s.Enter(ctx, "uploads", key); err != nil {
		return nil, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	var out []store.Upload
	for id, u := range s.Uploads {
		if u.Key == key {
			out = append(out, store.Upload{ID: id, Began: u.Began})
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].ID < out[j].ID })
	return out, nil
}

// UploadPart implements store.MultipartUploader.
func (s Multipart) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	f, err := s.Enter(ctx, "part", key)
	if err != nil {
		return store.Part{}, err
	}
	data, err := s.take(ctx, "part", key, body, f)
	if err != nil {
		return store.Part{}, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.keepPart("part", key, id, n, data, f)
}

// keepPart stores one part. s.Mu is held.
func (s Multipart) keepPart(op, key, id string, n int, data []byte, f *Fault) (store.Part, error) {
	u := s.Uploads[id]
	switch {
	case u == nil || u.Key != key:
		return store.Part{}, Error(op, key, store.NotFound, "no such upload")
	case n < 1 || n > s.MaxParts:
		return store.Part{}, Error(op, key, store.Permanent, "part number %d", n)
	}
	s.Writings[fmt.Sprintf("%s#%d", key, n)]++
	m := md5.Sum(data)
	p := store.Part{Number: n, Size: int64(len(data)), ETag: hex.EncodeToString(m[:])}
	if s.Reports {
		p.Sums = s.Shown(Sums(data))
	}
	u.Parts[n] = Part{p, data}
	return p, f.Leave()
}

// ListParts implements store.MultipartUploader.
func (s Multipart) ListParts(ctx context.Context, key, id string) ([]store.Part, error) {
	if _, err := s.Enter(ctx, "parts", key); err != nil {
		return nil, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	u := s.Uploads[id]
	if u == nil {
		return nil, Error("parts", key, store.NotFound, "no such upload")
	}
	var out []store.Part
	for _, p := range u.Parts {
		out = append(out, p.Part)
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Number < out[j].Number })
	return out, nil
}

// CompleteUpload implements store.MultipartUploader.
func (s Multipart) CompleteUpload(ctx context.Context, key, id string, parts []store.Part, opts store.PutOptions) (store.Object, error) {
	f, err := s.Enter(ctx, "complete", key)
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
	u := s.Uploads[id]
	if u == nil || u.Key != key {
		return store.Object{}, Error("complete", key, store.NotFound, "no such upload")
	}
	data, tag, err := s.assemble(u, parts)
	if err != nil {
		return store.Object{}, err
	}
	if err := s.allowed("complete", key, opts.Condition); err != nil {
		return store.Object{}, err
	}
	if f != nil && f.Flip {
		data[f.At] ^= 1
	}
	delete(s.Uploads, id)
	s.Writings[key]++
	o := s.Keep(key, data, u.opts, func(o *store.Object) {
		o.ETag = tag
		if s.Reports {
			o.Sums = store.SumsOfETag(tag)
			if s.Want[1] {
				o.Sums.CRC64NVME = Sums(data).CRC64NVME
			}
			o.Sums = s.Shown(o.Sums)
		}
	})
	if f != nil && f.Lose {
		delete(s.Objects, key)
	}
	return o, f.Leave()
}

// assemble joins the parts that a Complete names and computes the multipart ETag.
func (s Multipart) assemble(u *Upload, parts []store.Part) (data []byte, etag string, err error) {
	var sums []byte
	for i, p := range parts {
		have, ok := u.Parts[p.Number]
		switch {
		case !ok || have.ETag != p.ETag:
			return nil, "", Error("complete", u.Key, store.Permanent, "part %d is not what was named", p.Number)
		case i+1 < len(parts) && (have.Size < s.MinPart || parts[i+1].Number <= p.Number):
			return nil, "", Error("complete", u.Key, store.Permanent, "part %d: size %d or order", p.Number, have.Size)
		}
		data = append(data, have.Data...)
		m := md5.Sum(have.Data)
		sums = append(sums, m[:]...)
	}
	if len(parts) == 0 {
		return nil, "", Error("complete", u.Key, store.Permanent, "no parts")
	}
	m := md5.Sum(sums)
	return data, fmt.Sprintf("%x-%d", m, len(parts)), nil
}

// AbortUpload implements store.MultipartUploader.
func (s Multipart) AbortUpload(ctx context.Context, key, id string) error {
	f, err := s.Enter(ctx, "abort", key)
	if err != nil {
		return err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if u := s.Uploads[id]; u != nil && u.Key == key {
		delete(s.Uploads, id)
	}
	return f.Leave()
}

// Copier is a Multipart that copies server-side from other stores of its kind.
type Copier struct {
	Multipart
	Limit int64
}

// CanCopyFrom implements store.Copier.
func (s Copier) CanCopyFrom(src store.Source) bool { return sourceOf(src) != nil }

// CopyLimit implements store.Copier.
func (s Copier) CopyLimit() int64 { return s.Limit }

// CopySource is a wrapper of a Store from which a Copier may copy. Other wrappers count as other servers.
type CopySource interface{ CopiedFrom() *Store }

// sourceOf returns the Store behind a source.
func sourceOf(src store.Source) *Store {
	switch src := src.(type) {
	case *Store:
		return src
	case Multipart:
		return src.Store
	case Copier:
		return src.Store
	case CopySource:
		return src.CopiedFrom()
	}
	return nil
}

// pick returns a source object if it is the version that from describes.
func pick(op string, src store.Source, from store.Object) (*Object, error) {
	s := sourceOf(src)
	s.Mu.Lock()
	defer s.Mu.Unlock()
	o := s.Objects[from.Key]
	switch {
	case o == nil:
		return nil, Error(op, from.Key, store.NotFound, "no such key")
	case o.ETag != from.ETag:
		return nil, Error(op, from.Key, store.Precondition, "the source has another ETag")
	}
	return o, nil
}

// Copy implements store.Copier.
func (s Copier) Copy(ctx context.Context, src store.Source, from store.Object, key string, opts store.PutOptions) (store.Object, error) {
	f, err := s.Enter(ctx, "copy", key)
	if err != nil {
		return store.Object{}, err
	}
	o, err := pick("copy", src, from)
	if err != nil {
		return store.Object{}, err
	}
	if o.Size > s.Limit {
		return store.Object{}, Error("copy", key, store.Permanent, "too large")
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if err := s.allowed("copy", key, opts.Condition); err != nil {
		return store.Object{}, err
	}
	s.Writings[key]++
	if from.Meta == nil {
		own := opts.Meta
		opts.Meta = *o.Meta
		opts.Meta.Class, opts.Meta.Encryption, opts.Meta.Tags, opts.Meta.Access = own.Class, own.Encryption, own.Tags, own.Access
	}
	data := bytes.Clone(o.Data)
	if f != nil && f.Flip {
		data[f.At] ^= 1
	}
	return s.Keep(key, data, opts), f.Leave()
}

// CopyPart implements store.Copier.
func (s Copier) CopyPart(ctx context.Context, c store.PartCopy) (store.Part, error) {
	f, err := s.Enter(ctx, "copypart", c.Key)
	if err != nil {
		return store.Part{}, err
	}
	o, err := pick("copypart", c.Source, c.From)
	if err != nil {
		return store.Part{}, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	data := bytes.Clone(o.Data[c.Offset : c.Offset+c.Length])
	if f != nil && f.Flip {
		data[f.At] ^= 1
	}
	return s.keepPart("copypart", c.Key, c.Upload, c.Number, data, f)
}

// Disk is a Store that takes ranges of one object in any order.
type Disk struct{ *Store }

// CreateRanged implements store.RangeWriter.
func (s *Disk) CreateRanged(ctx context.Context, key string, size int64, opts store.PutOptions) (store.Ranged, error) {
	if _, err := s.Enter(ctx, "ranged", key); err != nil {
		return nil, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.Unfinished++
	return &Ranged{s: s, key: key, opts: opts, Data: make([]byte, size), ctx: ctx}, nil
}

// Ranged is one object being written by ranges.
type Ranged struct {
	s    *Disk
	ctx  context.Context
	key  string
	opts store.PutOptions
	mu   sync.Mutex
	Data []byte
	done bool
}

// WriteAt implements store.Ranged.
func (r *Ranged) WriteAt(p []byte, off int64) (int, error) {
	f, err := r.s.Enter(r.ctx, "writeat", r.key)
	if err != nil {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if off+int64(len(p)) > int64(len(r.Data)) {
		return 0, Error("writeat", r.key, store.Permanent, "beyond the end")
	}
	n := copy(r.Data[off:], p)
	if f != nil && f.Flip {
		r.Data[off] ^= 1
	}
	return n, f.Leave()
}

// Commit implements store.Ranged.
func (r *Ranged) Commit(ctx context.Context) (store.Object, error) {
	f, err := r.s.Enter(ctx, "commit", r.key)
	if err != nil {
		return store.Object{}, err
	}
	if r.opts.BeforeCommit != nil {
		if err := r.opts.BeforeCommit(); err != nil {
			return store.Object{}, err
		}
	}
	r.s.Mu.Lock()
	defer r.s.Mu.Unlock()
	if err := r.s.allowed("commit", r.key, r.opts.Condition); err != nil {
		return store.Object{}, err
	}
	r.s.Writings[r.key]++
	o := r.s.Keep(r.key, r.Data, r.opts)
	r.finish()
	if f != nil && f.Lose {
		delete(r.s.Objects, r.key)
	}
	return o, f.Leave()
}

// Abort implements store.Ranged.
func (r *Ranged) Abort() error {
	r.s.Mu.Lock()
	defer r.s.Mu.Unlock()
	r.finish()
	return nil
}

// finish counts the write as over. The store's lock is held.
func (r *Ranged) finish() {
	if !r.done {
		r.done = true
		r.s.Unfinished--
	}
}

// The stores have the abilities that their names promise.
var (
	_ store.Destination       = (*Store)(nil)
	_ store.MultipartUploader = Multipart{}
	_ store.Copier            = Copier{}
	_ store.RangeWriter       = (*Disk)(nil)
)
