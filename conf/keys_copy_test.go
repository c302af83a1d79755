package conf

import (
	"encoding/json"
	"path"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestAsideKeys(t *testing.T) {
	for text, want := range map[string]string{
		"backup_dir: ../x": "ends in a dot", "backup_dir: a/../..": "ends in a dot", "backup_dir: .": "ends in a dot", "backup_dir: a//b": "is empty",
		"backup_dir: /x": "absolute", "backup_dir: 's3://b/x'": "URL", `backup_dir: '..\x'`: "backslash", "backup_dir: ''": "backup_dir",
		"backup_dir: " + strings.Repeat("x", maxFolder+1): "longer",
		"delete: {trash: t}":                              "requires delete.mode", "type: verify\nupdate: true": "type verify", "type: verify\nbackup_dir: x": "type verify",
	} {
		j, err := Parse("job.yaml", []byte("source: {url: /a}\ndestination: {url: /b}\n"+text+"\n"))
		if err == nil {
			err = j.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// TestAsideFolderStaysBelow: whatever is accepted is a clean path below the destination, and reads back as it is.
func TestAsideFolderStaysBelow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		j := New("test")
		if j.Assign("backup_dir="+rapid.StringMatching(`(a|b|\.|\.\.|/| ){0,6}`).Draw(t, "folder")) != nil {
			return
		}
		folder := j.BackupDir
		if folder == "" || path.Join("/root", folder, "k") != "/root/"+folder+"k" || j.Assign("backup_dir="+folder) != nil || j.BackupDir != folder {
			t.Fatalf("BackupDir = %q, and %q after assigning it again; want the same clean, non-empty prefix", folder, j.BackupDir)
		}
	})
}

func TestMultipart(t *testing.T) {
	t.Parallel()
	j, err := Parse("job.yaml", []byte("source: {url: /a}\ndestination: {url: s3://b}\nmultipart: {threshold: 150MiB, part_size: 0}\n"))
	if err != nil {
		t.Fatal(err)
	}
	if err := j.Assign("multipart.part_size=5GiB"); err != nil {
		t.Error(err)
	}
	if want := (fsm.PartsSpec{Threshold: 150 << 20, PartSize: 5 << 30}); j.Multipart != want {
		t.Errorf("%+v, want %+v", j.Multipart, want)
	}
	for _, text := range []string{"99KiB", "5.1GiB", "-1", "many", ""} {
		err := New("").SetFlag("", "multipart.part_size", text)
		if err == nil || !strings.Contains(err.Error(), "multipart.part_size") {
			t.Errorf("SetFlag(%q) = %v, want an error that names multipart.part_size", text, err)
		}
	}
}

func TestSizeText(t *testing.T) {
	t.Parallel()
	for text, n := range map[string]int64{"5GiB": 5 << 30, "1025MiB": 1025 << 20, "100KiB": 100 << 10, "1001": 1001, "0": 0} {
		back, err := ParseSize(text)
		if SizeText(n) != text || err != nil || back != n {
			t.Errorf("%d is %s, and %s is %d (%v)", n, SizeText(n), text, back, err)
		}
	}
}

func TestFailureKeys(t *testing.T) {
	t.Parallel()
	j, err := Parse("job.yaml", []byte("source: {url: /a}\ndestination: {url: /b}\nretries: 0\non_error: stop\n"))
	if err != nil {
		t.Fatal(err)
	}
	if j.Retries == nil || *j.Retries != 0 || j.OnError != OnErrorStop {
		t.Errorf("Retries, OnError = %v, %q, want a pointer to 0 and stop", j.Retries, j.OnError)
	}
	if err := j.Assign("on_error=continue"); err != nil || j.OnError != "" {
		t.Errorf("after on_error=continue: OnError = %q, error = %v; want empty and nil", j.OnError, err)
	}
	if j := New(""); j.Retries != nil || j.OnError != "" {
		t.Errorf("default Retries, OnError = %v, %q, want nil and empty", j.Retries, j.OnError)
	}
	for key, text := range map[string]string{"retries": "101", "on_error": "halt"} {
		if err := New("").SetFlag("", key, text); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("SetFlag(%s, %q) = %v, want an error that names the key", key, text, err)
		}
	}
}

// An empty list replaces the default, so it must survive being stored.
func TestLogFilesAreStored(t *testing.T) {
	for text, want := range map[string][]string{"": nil, "log_files: []": {}, `log_files: ["*.csv"]`: {"*.csv"}} {
		j, err := parseMove(text)
		if err != nil {
			t.Fatal(err)
		}
		var stored Job
		data, err := json.Marshal(j.Spec)
		if err == nil {
			err = json.Unmarshal(data, &stored.Spec)
		}
		if got := stored.LogFiles; err != nil || !slices.Equal(got, want) || (got == nil) != (want == nil) {
			t.Errorf("%q is stored as %#v, %v; want %#v", text, got, err, want)
		}
	}
}
