package file

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestModeSupportOfMount(t *testing.T) {
	for m, want := range map[mount.Mount]store.ModeSupport{
		{Type: "ext4"}: store.ModesStored, {Type: "nfs4"}: store.ModesStored, {Type: "vfat"}: store.ModesInvented,
		{Type: "cifs", Options: "rw,nounix,file_mode=0755"}: store.ModesInvented,
		{Type: "cifs", Options: "rw,posix"}:                 store.ModesUnknown,
		{Type: "fuse.sshfs"}:                                store.ModesUnknown,
	} {
		if got := modeSupportOfMount(m); got != want {
			t.Errorf("modeSupportOfMount(%+v) = %d, want %d", m, got, want)
		}
	}
}

func TestRestrictingADirectoryNeitherRaisesNorHidesADoubt(t *testing.T) {
	for _, arrived := range []bool{false, true} {
		root := t.TempDir()
		path, since := filepath.Join(root, "d"), time.Now().Add(-time.Hour)
		err := os.Mkdir(path, 0o755)
		if err == nil {
			err = os.Chmod(path, 0o755)
		}
		if err == nil {
			err = os.Chtimes(path, since, since) // Its ctime now follows its mtime, as after a rename.
		}
		d, _ := asDisk(open(t, root, store.RoleDestination))
		was, statErr := d.StatRights("d/")
		if err != nil || statErr != nil {
			t.Fatal(err, statErr)
		}
		if !arrived {
			since = was.Written.Add(time.Nanosecond)
		}
		source := store.FileRights{Rights: was.Rights}
		source.Mode = fs.ModeDir | 0o500
		if _, _, err := d.Restrict("d/", store.RestrictOptions{Source: source, Copy: &was, ArrivedSince: since}); err != nil {
			t.Fatal(err)
		}
		now, _ := d.StatRights("d/")
		if got := now.Written.After(now.ModTime); got != arrived || now.Rights.Mode.Perm() != 0o700 {
			t.Errorf("the directory has the mode %v, and looks moved: %t, want 0700 and %t", now.Rights.Mode, got, arrived)
		}
	}
}

func TestASourceThatIsClosedDuringItsCopyIsNotPublished(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	path := filepath.Join(from, "f")
	if err := errors.Join(os.WriteFile(path, []byte("x"), 0o600), os.Chmod(path, 0o644)); err != nil {
		t.Fatal(err)
	}
	dst := open(t, to, store.RoleDestination)
	dst.KeepPermissions(open(t, from, store.RoleSource))
	ranged, err := dst.CreateRanged(t.Context(), "f", 1, store.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = ranged.WriteAt([]byte("x"), 0)
	if err := errors.Join(err, os.Chmod(path, 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := ranged.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if o, err := dst.StatRights("f"); err != nil || o.Rights.Mode != 0o600 {
		t.Errorf("the copy has the mode %v, with the error %v, want 0600", o.Rights.Mode, err)
	}
}
