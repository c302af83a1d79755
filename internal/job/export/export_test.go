package export

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sample is a job of two nodes, of which one is no member any more, with objects of every outcome.
func sample() *Job {
	at := time.Date(2026, 3, 1, 10, 0, 0, 0, time.Local)
	newRecord := func(task uint64, node, key string, outcome record.Outcome) *record.Record {
		r := &record.Record{Outcome: outcome, Size: 7, Task: task, Node: node, At: at, Nonce: "00ff"}
		r.SetKey(key)
		return r
	}
	copied := newRecord(1, "n1", "照片 1.jpg", record.Copied)
	copied.Sums = map[string]string{"md5": "d41d8cd98f00b204e9800998ecf8427e"}
	wrong := newRecord(2, "n2", "d/wrong", record.Failed)
	wrong.Class, wrong.Reason = string(store.Mismatch), "other bytes\tarrived\n"
	denied := newRecord(1, "n1", "d/den\tied", record.Failed)
	denied.Class, denied.Reason = string(store.Auth), "no permission"
	records := []*record.Record{copied, newRecord(2, "n2", "d/there", record.Skipped), newRecord(1, "n1", "gone", record.Vanished), wrong, denied}
	return &Job{
		Job:  client.Job{ID: "photos", State: fsm.Failed, Pass: 3, Objects: client.Objects{Found: 5}, Tasks: client.Tasks{Failed: 1}},
		Type: "copy", Source: "s3://bucket/2019?region=eu-1", Hosts: map[string]string{"n1": "10.0.0.1"},
		Records: func(visit func(*record.Record) error) (client.Missing, error) {
			for _, r := range records {
				if err := visit(r); err != nil {
					return client.Missing{}, err
				}
			}
			return client.Missing{}, nil
		},
	}
}

// filesOf are the files below a folder, with their text. Of the names of tasks the machine is kept.
func filesOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		name, _ := filepath.Rel(dir, path)
		parts := strings.Split(filepath.ToSlash(name), "/")
		for i, part := range parts {
			if at := strings.IndexByte(part, '@'); at >= 0 {
				parts[i] = part[at:]
			}
		}
		files[strings.Join(parts, "/")] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestWrite(t *testing.T) {
	t.Parallel()
	const givenUp = "# 1 key range was abandoned; the affected objects are not listed\n"
	for format, want := range map[string]map[string]string{
		Osstransfer: {
			"jobs/photos/status": "failed",
			"jobs/photos/photos-transfer-error-list.txt": "#################### photos/synctask2 failed list ####################\n" +
				"2019/gone\t7\tgone from the source\n2019/d/wrong\t7\tother bytes arrived\n" + `\b64:MjAxOS9kL2RlbglpZWQ=` + "\t7\tno permission\n" + givenUp,
			"jobs/photos/photos-check-error-list.txt": "#################### photos/synctask2 failed list ####################\n" +
				"2019/d/wrong\t7\tother bytes arrived\n" + givenUp,
			"jobs/photos/photos-check-md5-list.txt": "#################### photos/synctask2 md5 list ####################\n" +
				"2019/照片 1.jpg\td41d8cd98f00b204e9800998ecf8427e\n" + givenUp + "# 1 object without a recorded MD5\n",
		},
		Ossimport: {
			"master/jobs/photos/failed_tasks/@10.0.0.1/STATUS": "Failed",
			"master/jobs/photos/failed_tasks/@10.0.0.1/TASK": "# jobName=photos\n# pass 3, task 1, node n1\n照片 1.jpg\t7\ngone\t7\n" +
				`\b64:ZC9kZW4JaWVk` + "\t7\n",
			"master/jobs/photos/failed_tasks/@10.0.0.1/error.list": "gone\n" + `\b64:ZC9kZW4JaWVk` + "\n",
			"master/jobs/photos/failed_tasks/@10.0.0.1/audit.log": "2026-03-01 10:00:00 Copied 照片 1.jpg Detail:size=7 md5=d41d8cd98f00b204e9800998ecf8427e\n" +
				"2026-03-01 10:00:00 Vanished gone Detail:size=7\n2026-03-01 10:00:00 Failed " + `\b64:ZC9kZW4JaWVk` + " Detail:no permission\n",
			"master/jobs/photos/failed_tasks/@n2/STATUS":     "Failed",
			"master/jobs/photos/failed_tasks/@n2/TASK":       "# jobName=photos\n# pass 3, task 2, node n2\nd/there\t7\nd/wrong\t7\n",
			"master/jobs/photos/failed_tasks/@n2/error.list": "d/wrong\n",
			"master/jobs/photos/failed_tasks/@n2/audit.log": "2026-03-01 10:00:00 Skipped d/there Detail:size=7\n" +
				"2026-03-01 10:00:00 CheckFailed d/wrong Detail:other bytes arrived\n",
		},
	} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			done, err := Write(dir, format, sample())
			if err != nil || done.Objects != 5 || done.Failed != 2 || done.Missing != 0 {
				t.Fatalf("Write() = %+v, %v; want 5 objects, 2 failed and none missing", done, err)
			}
			if said := strings.Join(done.Notes, "\n"); !strings.Contains(said, "abandoned") || !strings.Contains(said, "1 name containing a tab") {
				t.Errorf(`notes = %q, want "abandoned" and "1 name containing a tab"`, said)
			}
			got := filesOf(t, dir)
			for name, text := range want {
				if got[name] != text {
					t.Errorf("%s:\n%s\nwant:\n%s", name, got[name], text)
				}
				delete(got, name)
			}
			if len(got) > 0 {
				t.Errorf("files besides: %v", got)
			}
			// The error names a directory to which the earlier export can be moved.
			for _, suffix := range []string{".1", ".2"} {
				_, err := Write(dir, format, sample())
				remedy := cmdline.Join("mv", done.Folder, done.Folder+suffix)
				if !errors.Is(err, ErrExists) || !strings.HasSuffix(err.Error(), remedy) {
					t.Fatalf("Write over an export = %v, want ErrExists and %q", err, remedy)
				}
				if err := os.Rename(done.Folder, done.Folder+suffix); err != nil {
					t.Fatal(err)
				}
				if _, err := Write(dir, format, sample()); err != nil {
					t.Fatalf("Write after the remedy = %v, want no error", err)
				}
			}
		})
	}
}

// TestWriteNothingHalf: where the records end in an error, nothing is left.
func TestWriteNothingHalf(t *testing.T) {
	t.Parallel()
	for _, format := range []string{Ossimport, Osstransfer} {
		dir, away := t.TempDir(), errors.New("the node went away")
		j := sample()
		all := j.Records
		j.Records = func(visit func(*record.Record) error) (client.Missing, error) {
			_, err := all(visit)
			return client.Missing{}, errors.Join(err, away)
		}
		if _, err := Write(dir, format, j); !errors.Is(err, away) {
			t.Errorf("Write(%s) error = %v, want %v", format, err, away)
		}
		if files := filesOf(t, dir); len(files) > 0 {
			t.Errorf("Write(%s) left files %v, want none", format, files)
		}
	}
}

// TestSucceededTasks: tasks without a failure have the marker, and stand where ossimport has them.
func TestSucceededTasks(t *testing.T) {
	t.Parallel()
	dir, j := t.TempDir(), sample()
	all := j.Records
	j.Records = func(visit func(*record.Record) error) (client.Missing, error) {
		_, err := all(func(r *record.Record) error {
			if r.Outcome == record.Failed {
				return nil
			}
			return visit(r)
		})
		return client.Missing{Records: 3}, err
	}
	done, err := Write(dir, Ossimport, j)
	if err != nil || done.Missing != 3 || !strings.Contains(strings.Join(done.Notes, "\n"), "3 records could not be read") {
		t.Fatalf("Write() = %+v, %v; want 3 missing records and a note about them", done, err)
	}
	files := filesOf(t, filepath.Join(dir, "master", "jobs", "photos", "succeed_tasks"))
	for _, host := range []string{"@10.0.0.1", "@n2"} {
		if _, marked := files[host+"/DONE"]; !marked || files[host+"/STATUS"] != "Completed" {
			t.Errorf("host %s: files = %v, want a DONE marker and STATUS Completed", host, files)
		}
	}
}

func TestReasonsAreThoseOfTheRecords(t *testing.T) {
	differs := &record.Record{Outcome: record.Failed, Reason: "md5 differs at the destination"}
	for _, test := range []struct{ call, got, want string }{
		{"detail(extra)", detail(&record.Record{Outcome: extra}), "only the destination has it"},
		{"detail(differs)", detail(differs), differs.Reason},
		{"reasonOf(differs)", reasonOf(differs), differs.Reason},
	} {
		if test.got != test.want {
			t.Errorf("%s = %q, want %q", test.call, test.got, test.want)
		}
	}
}

func TestInvalidLineIsOnlyAComment(t *testing.T) {
	t.Parallel()
	j := sample()
	j.Source = "urllist:/l"
	j.Records = func(visit func(*record.Record) error) (client.Missing, error) {
		return client.Missing{}, visit(&record.Record{
			Key: "line 2", Outcome: record.Failed, Class: record.ClassInvalidLine, Origin: "http://host/a",
			Reason: "line 2: the key is taken", Node: "n1",
		})
	}
	for _, format := range []string{Osstransfer, Ossimport} {
		dir := t.TempDir()
		if _, err := Write(dir, format, j); err != nil {
			t.Fatal(err)
		}
		comments := 0
		for name, text := range filesOf(t, dir) {
			comments += strings.Count(text, "# line 2: the key is taken")
			if strings.Contains(text, "http://") || strings.Contains("\n"+text, "\nline 2") {
				t.Errorf("%s has the invalid line as an entry:\n%s", name, text)
			}
		}
		if comments == 0 {
			t.Errorf("the export for %s does not mention the invalid line", format)
		}
	}
}
