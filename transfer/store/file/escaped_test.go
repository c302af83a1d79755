package file

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"maps"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

func openWithNames(t *testing.T, dir, names string, role store.Role) store.Destination {
	t.Helper()
	at := store.Location{Scheme: "file", Path: dir, Options: url.Values{"names": {names}}}
	s, err := Open(t.Context(), store.Config{Location: at, Role: role})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// listedKeys returns the keys in a listing, and fails the test unless they are in strict order.
func listedKeys(t *testing.T, s store.Source, opts store.ListOptions) (keys []string) {
	t.Helper()
	l := s.List(opts)
	defer l.Close()
	for {
		page, err := l.Next(t.Context())
		if errors.Is(err, io.EOF) {
			return keys
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page {
			if len(keys) > 0 && o.Key <= keys[len(keys)-1] {
				t.Fatalf("List returned %q after %q", o.Key, keys[len(keys)-1])
			}
			keys = append(keys, o.Key)
		}
	}
}

// putOwnKey writes an object whose content is its key.
func putOwnKey(t *testing.T, s store.Destination, key string) {
	t.Helper()
	o, err := s.Put(t.Context(), key, store.Body{Bytes: []byte(key), Size: int64(len(key))}, store.PutOptions{})
	if err != nil || o.Key != key {
		t.Fatalf("Put(%q) = %q, %v", key, o.Key, err)
	}
}

// awkwardKeys returns sorted keys of which none is a directory of another.
func awkwardKeys(r *rand.Rand) []string {
	pieces := []string{
		"/", "/", "/", ".", "..", " ", "%", "%+", "%2F", "%3A", ":", "0", "\x00", "\xff", "中", "a", "x", "CON",
		strings.Repeat("x", 253), strings.Repeat("x", 255), strings.Repeat("?", 90),
	}
	var keys []string
	for len(keys) < 25 {
		var key string
		for range 1 + r.IntN(5) {
			key += pieces[r.IntN(len(pieces))]
		}
		clash := func(k string) bool { return strings.HasPrefix(k+"/", key+"/") || strings.HasPrefix(key, k+"/") }
		if !strings.HasSuffix(key, "/") && !slices.ContainsFunc(keys, clash) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func TestEscapedStoreHoldsAnyKeysInOrder(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, dir := rand.New(rand.NewPCG(seed, 0)), t.TempDir()
			keys := awkwardKeys(r)
			dst, src := openWithNames(t, dir, "escape", store.RoleDestination), openWithNames(t, dir, "escape", store.RoleSource)
			for _, key := range keys {
				putOwnKey(t, dst, key)
			}
			if got := listedKeys(t, src, store.ListOptions{Page: 3}); !slices.Equal(got, keys) {
				t.Fatalf("List = %q, want %q", got, keys)
			}
			for i, key := range keys {
				body, o, err := src.Open(t.Context(), key, store.OpenOptions{Length: -1})
				if err != nil {
					t.Fatal(err)
				}
				data, _ := io.ReadAll(body)
				body.Close()
				if o.Key != key || !bytes.Equal(data, []byte(key)) {
					t.Errorf("Open(%q) = %q with content %q", key, o.Key, data)
				}
				end := i + r.IntN(len(keys)-i)
				bounds := store.ListOptions{From: store.Next(key), To: store.Next(keys[end])}
				if got := listedKeys(t, src, bounds); !slices.Equal(got, keys[i+1:end+1]) {
					t.Errorf("List(%q, %q) = %q, want %q", bounds.From, bounds.To, got, keys[i+1:end+1])
				}
			}
			for _, key := range slices.Backward(listedKeys(t, dst, store.ListOptions{})) { // with directories
				if err := errors.Join(dst.Delete(t.Context(), key), dst.(store.Flusher).Flush(t.Context(), []string{key})); err != nil {
					t.Fatal(err)
				}
			}
			if left, _ := os.ReadDir(dir); len(left) > 0 {
				t.Errorf("after deleting every key, the directory still has %v", left)
			}
		})
	}
}

func TestEscapedStoreAdoptsNamesWrittenWithoutTheOption(t *testing.T) {
	dir := t.TempDir()
	plain, s := openWithNames(t, dir, "plain", store.RoleDestination), openWithNames(t, dir, "escape", store.RoleDestination)
	for _, path := range []string{"12:00/a?", "twin:", "twin%3A", "%2F"} {
		putOwnKey(t, plain, path)
	}
	putOwnKey(t, s, "12:00/a?")
	putOwnKey(t, s, "12:00/b?")
	want := []string{"%2F", "12:00/", "12:00/a?", "12:00/b%3F", "twin%3A", "twin:"}
	if got := listedKeys(t, plain, store.ListOptions{}); !slices.Equal(got, want) {
		t.Errorf("the paths are %q, want %q", got, want)
	}
	want = []string{"%2F", "12:00/", "12:00/a?", "12:00/b?", "twin:"}
	if got := listedKeys(t, s, store.ListOptions{}); !slices.Equal(got, want) {
		t.Errorf("the keys are %q, want %q", got, want)
	}
}

func TestEscapedStoreRefusesKeysThatHaveTwoPaths(t *testing.T) {
	dir := t.TempDir()
	plain, s := openWithNames(t, dir, "plain", store.RoleDestination), openWithNames(t, dir, "escape", store.RoleDestination)
	for _, path := range []string{"%2F", "%252F", "a:", "a%3A", "d:/x", "d%3A/x"} {
		putOwnKey(t, plain, path)
	}
	l := s.List(store.ListOptions{})
	defer l.Close()
	page, err := l.Next(t.Context())
	if err != nil || len(page) != 3 {
		t.Fatalf("List = %v, %v, want three conflicts", page, err)
	}
	for i, want := range [][2]string{{"%2F", `"%2F" and "%252F"`}, {"a:", `"a:" and "a%3A"`}, {"d:/", `"d:" and "d%3A"`}} {
		if o := page[i]; o.Key != want[0] || !strings.Contains(fmt.Sprint(o.Err), want[1]) {
			t.Errorf("List returned %q with the error %v, want %q with an error that names %s", o.Key, o.Err, want[0], want[1])
		}
	}
	for _, key := range []string{"%2F", "a:", "d:/x"} {
		_, statErr := s.Stat(t.Context(), key)
		_, putErr := s.Put(t.Context(), key, store.Body{}, store.PutOptions{})
		for _, err := range []error{statErr, putErr, s.Delete(t.Context(), key)} {
			if !errors.Is(err, escape.ErrConflict) {
				t.Errorf("key %q: error = %v, want ErrConflict", key, err)
			}
		}
	}
}

func TestInvalidKeyErrorsNameTheEscapeOption(t *testing.T) {
	s := openWithNames(t, t.TempDir(), "plain", store.RoleDestination)
	for key, helps := range map[string]bool{
		"a//b": true, "/a": true, "a/../b": true, "a\x00": true, strings.Repeat("x", 256): true, strings.Repeat("x/", 3000) + "x": false,
	} {
		_, putErr := s.Put(t.Context(), key, store.Body{}, store.PutOptions{})
		for _, err := range []error{putErr, s.(store.KeyChecker).CheckKey(key)} {
			if err == nil || strings.Contains(err.Error(), "names=escape") != helps {
				t.Errorf("key %.20q: error = %.200v, want one that names the option: %v", key, err, helps)
			}
		}
	}
}

// A method that escaped inherits from disk would treat a key as a path.
func TestEscapedTranslatesEveryKey(t *testing.T) {
	handled := map[string]bool{}
	for _, keyless := range []string{
		"AttributeView", "RefreshDir", "TrustsCtimes",
		"Abilities", "Check", "Close", "GivesAway", "Identity", "KeptTime", "ListsEmptyDirectories", "Place", "SamePlace", "Shares",
		"Single", "SweepTemp", "DirChanged", "DirRights", "Modes", "UnlockDirs", "WantsBundles", "Clones", "RecoverWhileListing", "ShowAs",
		"AssumeSingle", "KeepACLs", "MayHaveSMBACLs", "ShareDescriptor", "DetectsDelegations", "DescribeDir", "LocksDirectories", "TimeCall",
		"ReadsLocally", "FindGone", "SurveyDirs",
	} {
		handled[keyless] = true
	}
	files, _ := filepath.Glob("escaped*.go")
	for _, name := range files {
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range f.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil && fmt.Sprint(fn.Recv.List[0].Type) == "escaped" {
				handled[fn.Name.Name] = true
			}
		}
	}
	for method := range reflect.TypeFor[*disk]().Methods() {
		if !handled[method.Name] {
			t.Errorf("escaped does not override %s; it handles %v", method.Name, slices.Sorted(maps.Keys(handled)))
		}
	}
}
