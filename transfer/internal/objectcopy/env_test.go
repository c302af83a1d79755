package objectcopy

import (
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// turnOn gives every option in v a value other than zero. It leaves interfaces alone.
func turnOn(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			turnOn(v.Field(i))
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("on")
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	}
}

// The copies of versions and backups have options of their own, so a new option could be dropped unnoticed.
func TestDerivedOptions(t *testing.T) {
	type isSet struct{ inVersion, inBackup bool }
	both, inVersion, inBackup, neither := isSet{true, true}, isSet{inVersion: true}, isSet{inBackup: true}, isSet{}
	want := map[string]isSet{
		"Source": both, "Destination": both, "Metadata": both, "Keep": both, "JobID": both, "Verify": both, "Order": both,
		"Privacy": both,

		"Histories": inVersion, "Same": inVersion, "PartsFrom": inVersion, "PartSize": inVersion, "DestinationBucket": inVersion,
		"GoesBack": inVersion,

		"NoServerSideCopy": inBackup,

		"Requested": neither, "OriginalName": neither, "RecordMD5": neither, "RecordsTime": neither,
		"SetsOwnerLater": neither, "Move": neither, "WriteOnly": neither, "KeepsExisting": neither,
		"KeepsConditions": neither, "SingleKey": neither, "KeyList": neither, "Logs": neither,
	}
	s := newScene(t)
	turnOn(reflect.ValueOf(s.job).Elem())
	s.job.DestinationBucket = struct{ store.BucketInspector }{}
	version := reflect.ValueOf(*ForVersion(s.Env, s.job.Source, s.job.Destination).Options)
	backup := reflect.ValueOf(*newBackupCopier(s.Env, s.dst, "backup/k").Options)
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Options]()) {
		if field.Anonymous {
			continue
		}
		got := isSet{!version.FieldByIndex(field.Index).IsZero(), !backup.FieldByIndex(field.Index).IsZero()}
		switch listed, ok := want[field.Name]; {
		case !ok:
			t.Errorf("%s is new: decide whether ForVersion and newBackupCopier keep it, and list it here", field.Name)
		case got != listed:
			t.Errorf("%s is set %+v, want %+v", field.Name, got, listed)
		}
	}
}
