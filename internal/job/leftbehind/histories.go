package leftbehind

import (
	"reflect"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
)

// This file decides whether the advice to copy all versions would work for a job.

// mayHoldHistories reports whether a destination, which may be nil, is of a type that can have versions.
func mayHoldHistories(destination *fsm.Side) bool {
	if destination == nil {
		return true
	}
	scheme, _, _ := strings.Cut(destination.URL, ":")
	return !slices.Contains([]string{"file", "azblob", "gs", "kodo", "bos", "uss"}, scheme)
}

// excludesHistories reports whether a job has a key that package conf rejects together with versions: all.
func excludesHistories(spec *fsm.Spec) bool {
	f := &spec.Filter
	hasOwnComparison := !slices.Contains([]string{"", "default", "rclone"}, spec.Compare)
	isSet := func(value any) bool { return !reflect.ValueOf(value).IsZero() }
	return slices.ContainsFunc([]any{
		spec.At, f.Since, f.MinSize, f.MaxSize, f.MinAge, f.MaxAge, f.NoDirMarkers, f.KeysFrom,
		spec.Archived == "restore", hasOwnComparison, spec.Delete.Excluded, spec.Set, spec.ObjectLock,
	}, isSet)
}
