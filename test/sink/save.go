package sink

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// saved is the serialized state of a server, which another server can load.
type saved struct {
	Buckets map[string]map[string]*savedObject `json:"buckets"`
	Uploads []savedUpload                      `json:"uploads,omitempty"`
}

type savedObject struct {
	Size      int64       `json:"size"`
	ETag      string      `json:"etag"`
	At        time.Time   `json:"at"`
	Meta      http.Header `json:"meta,omitempty"`
	Algorithm string      `json:"algorithm,omitempty"`
	Sum       string      `json:"sum,omitempty"`
	Composite bool        `json:"composite,omitempty"`
	Parts     int         `json:"parts,omitempty"`
	Data      []byte      `json:"data,omitempty"`
}

type savedUpload struct {
	ID        string                  `json:"id"`
	Bucket    string                  `json:"bucket"`
	Key       string                  `json:"key"`
	Started   time.Time               `json:"started"`
	Meta      http.Header             `json:"meta,omitempty"`
	Algorithm string                  `json:"algorithm,omitempty"`
	Composite bool                    `json:"composite,omitempty"`
	Parts     map[string]*savedObject `json:"parts"` // by part number
}

// Save writes all objects and open uploads as JSON, with any content that was kept.
func (s *Server) Save(w io.Writer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := saved{Buckets: map[string]map[string]*savedObject{}}
	for name, b := range s.buckets {
		all.Buckets[name] = map[string]*savedObject{}
		for key, o := range b.objects {
			all.Buckets[name][key] = saveObject(o)
		}
	}
	for _, u := range s.uploads {
		parts := map[string]*savedObject{}
		for n, p := range u.parts {
			parts[strconv.Itoa(n)] = saveObject(p)
		}
		all.Uploads = append(all.Uploads, savedUpload{u.id, u.bucket, u.key, u.started, u.meta, u.algorithm, u.composite, parts})
	}
	enc := json.NewEncoder(w)
	enc.SetIndent("", " ")
	if err := enc.Encode(all); err != nil {
		return fmt.Errorf("save the sink: %w", err)
	}
	return nil
}

// Load adds the objects and uploads that Save wrote.
func (s *Server) Load(r io.Reader) error {
	var all saved
	if err := json.NewDecoder(r).Decode(&all); err != nil {
		return fmt.Errorf("load the sink: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, objects := range all.Buckets {
		b := s.bucketOf(name)
		for key, o := range objects {
			b.put(key, o.object())
			s.kept.Add(int64(len(o.Data)))
		}
	}
	for _, u := range all.Uploads {
		parts := map[int]*object{}
		for number, p := range u.Parts {
			n, err := strconv.Atoi(number)
			if err != nil {
				return fmt.Errorf("load the sink: invalid part number %q in %s", number, u.ID)
			}
			parts[n] = p.object()
			s.kept.Add(int64(len(p.Data)))
		}
		s.uploads[u.ID] = &upload{u.ID, u.Bucket, u.Key, u.Started, u.Meta, u.Algorithm, u.Composite, parts}
		var number uint64
		if _, err := fmt.Sscanf(u.ID, "upload-%d", &number); err != nil {
			return fmt.Errorf("load the sink: invalid upload ID %q", u.ID)
		}
		s.lastID = max(s.lastID, number)
	}
	return nil
}

func saveObject(o *object) *savedObject {
	return &savedObject{o.size, o.etag, o.at, o.meta, o.sums.algorithm, o.sums.value, o.sums.composite, len(o.parts), o.data}
}

func (o *savedObject) object() *object {
	loaded := &object{
		size: o.Size, etag: o.ETag, at: o.At, meta: o.Meta, data: o.Data,
		sums: checksums{o.Algorithm, o.Sum, o.Composite},
	}
	if o.Parts > 0 {
		loaded.parts = make([]Part, o.Parts) // only the number of parts is saved
	}
	return loaded
}

// Sizes returns the size in bytes of each object written to a bucket, by key.
func (s *Server) Sizes(bucket string) map[string]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]int64{}
	if b := s.buckets[bucket]; b != nil {
		for key, o := range b.objects {
			all[key] = o.size
		}
	}
	return all
}
