package keyring

import (
	"bytes"
	"encoding/base64"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func newKey(t *testing.T) (Key, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "cluster.key")
	k, err := NewKeyFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return k, path
}

func TestKeyFile(t *testing.T) {
	k, path := newKey(t)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("key file mode = %v, want 0600", info.Mode())
	}
	got, err := ReadKeyFile(path)
	if err != nil || got != k {
		t.Errorf("the key does not come back: %v", err)
	}
	if _, err := NewKeyFile(path); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a key was replaced: %v", err)
	}
	if again, _ := ReadKeyFile(path); again != k {
		t.Error("the refused call changed the file")
	}
	if other, _ := newKey(t); other == k {
		t.Error("two keys are equal")
	}
}

func TestReadKeyFileRefuses(t *testing.T) {
	if _, err := ReadKeyFile(filepath.Join(t.TempDir(), "none")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("ReadKeyFile() error = %v, want fs.ErrNotExist", err)
	}
	for name, content := range map[string]string{"empty": "", "short": "c2VjcmV0Cg==", "no base64": strings.Repeat("*", 44)} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "key")
			if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			_, err := ReadKeyFile(path)
			if !errors.Is(err, ErrKeyFormat) {
				t.Errorf("ReadKeyFile() error = %v, want ErrKeyFormat", err)
			}
			if content != "" && strings.Contains(err.Error(), content) {
				t.Error("the error shows the file's content")
			}
		})
	}
}

// FuzzKeyFile reads whatever stands in a key file. What is no key is not repeated, and a key that was read can be used.
func FuzzKeyFile(f *testing.F) {
	f.Add([]byte(base64.StdEncoding.EncodeToString(make([]byte, keySize))))
	f.Add([]byte(base64.StdEncoding.EncodeToString(make([]byte, keySize+1)) + "\n\n"))
	f.Add([]byte("\x00\xff"))
	path := filepath.Join(f.TempDir(), "key")
	f.Fuzz(func(t *testing.T, text []byte) {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		k, err := ReadKeyFile(path)
		if err != nil {
			if len(text) > keySize && strings.Contains(err.Error(), string(text)) {
				t.Errorf("the error repeats the file: %v", err)
			}
			return
		}
		s, err := k.Sealer()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Open(s.Seal(text, text), text); err != nil || !bytes.Equal(got, text) {
			t.Errorf("a value is not what was sealed: %v", err)
		}
	})
}

// TestKeyFileOfTwo adds a key to a file and takes the first, or the second, out again.
func TestKeyFileOfTwo(t *testing.T) {
	for _, gone := range []int{0, 1} {
		first, path := newKey(t)
		second, err := AddKey(path)
		if err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("Stat() = %v, %v, want mode 0600", info, err)
		}
		keys, err := ReadKeys(path)
		if err != nil || len(keys) != 2 || keys[0] != first || keys[1] != second {
			t.Fatalf("ReadKeys() = %d keys, %v, want both keys in order", len(keys), err)
		}
		if _, err := AddKey(path); err == nil || !strings.Contains(err.Error(), first.ID()) || !strings.Contains(err.Error(), second.ID()) {
			t.Errorf("a third key: %v", err)
		}
		if _, err := ReadKeyFile(path); !errors.Is(err, ErrKeyFormat) {
			t.Errorf("read as a file of one: %v", err)
		}
		if err := RemoveKey(path, makeKey(t).ID()); err == nil {
			t.Error("a key was removed that is not there")
		}
		if err := RemoveKey(path, keys[gone].ID()); err != nil {
			t.Fatal(err)
		}
		if left, err := ReadKeyFile(path); err != nil || left != keys[1-gone] {
			t.Errorf("another key is left: %v", err)
		}
		if err := RemoveKey(path, keys[1-gone].ID()); err == nil || !strings.Contains(err.Error(), "only key") {
			t.Errorf("the only key: %v", err)
		}
	}
	if _, err := AddKey(filepath.Join(t.TempDir(), "none")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}

func TestReadKeysBounds(t *testing.T) {
	line := func() string { return string(NewKey().line()) }
	same := line()
	for name, test := range map[string]struct {
		text string
		keys int
	}{
		"empty": {"\n \n", 0}, "three": {line() + line() + line(), 0}, "twice the same": {same + "\n" + same, 1},
		"no newline": {line() + strings.TrimSpace(line()), 2}, "a line cut short": {line() + line()[:20], 0}, "windows": {strings.ReplaceAll(line()+line(), "\n", "\r\n"), 2},
	} {
		path := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(path, []byte(test.text), 0o600); err != nil {
			t.Fatal(err)
		}
		keys, err := ReadKeys(path)
		if len(keys) != test.keys || (err == nil) != (test.keys > 0) {
			t.Errorf("%s: ReadKeys() = %d keys, %v, want %d keys, and an error only if that is 0", name, len(keys), err, test.keys)
		}
		if err != nil && strings.Contains(err.Error(), strings.TrimSpace(test.text)) && strings.TrimSpace(test.text) != "" {
			t.Errorf("%s: the error tells the key", name)
		}
	}
}

// TestKeysAreMarked: each key that is made is known for one, and few others are. Keys without a mark still work.
func TestKeysAreMarked(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	made, err := NewKeyFile(file)
	if err != nil || !made.IsMarked() {
		t.Fatalf("a new key has no mark: %v", err)
	}
	added, err := AddKey(file)
	if err != nil || !added.IsMarked() || added == made {
		t.Errorf("an added key has no mark, or is the same: %v", err)
	}
	text, err := os.ReadFile(file)
	if err != nil || !slices.Equal(ParseKeys(text), []Key{made, added}) || !slices.Contains(KeyFileSizes(), len(text)) {
		t.Errorf("the file is not known for what it is: %d bytes, %v", len(text), err)
	}
	const before = "yAnz5TF+lXXJte14tji3zlMNq+hd2rYUIgJBgB3fBmk=\n"
	if err := os.WriteFile(file, []byte(before), 0o600); err != nil {
		t.Fatal(err)
	}
	if k, err := ReadKeyFile(file); err != nil || k.IsMarked() {
		t.Errorf("a key of any 32 bytes: %v, marked: %v", err, k.IsMarked())
	}
}

func makeKey(t testing.TB) Key {
	t.Helper()
	k, err := NewKeyFile(t.TempDir() + "/key")
	if err != nil {
		t.Fatal(err)
	}
	return k
}
