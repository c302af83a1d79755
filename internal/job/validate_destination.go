package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// unsupportedKey describes a job key whose value the destination does not support. The zero value
// means that there is no such key.
type unsupportedKey struct{ key, problem, allowed string }

// findUnsupported checks a storage class and a part size against dst. An empty class or a part size
// of 0 selects the destination's default.
func findUnsupported(dst store.Destination, class string, part int64) unsupportedKey {
	if wrong, allowed := unknownClass(dst, class); wrong != "" {
		return unsupportedKey{"preserve.storage_class", wrong, allowed}
	}
	wrong, allowed := unsupportedPartSize(dst, part)
	if wrong == "" {
		return unsupportedKey{}
	}
	return unsupportedKey{"multipart.part_size", wrong, allowed}
}

// unknownClass returns an error message and the allowed values if dst does not have the given
// storage class. Otherwise it returns empty strings.
func unknownClass(dst store.Destination, class string) (wrong, allowed string) {
	known := dst.Abilities().Classes
	if class == "" || slices.ContainsFunc(known, func(c store.StorageClass) bool { return c.Name == class }) {
		return "", ""
	}
	names := []string{conf.ClassKeep, conf.ClassDefault}
	for _, c := range known {
		names = append(names, c.Name)
	}
	return fmt.Sprintf("the destination has no storage class %q", class), strings.Join(names, ", ")
}

// unsupportedPartSize returns an error message and the allowed range if dst does not support the
// given part size. It returns empty strings if the size is supported or dst has no multipart
// uploads.
func unsupportedPartSize(dst store.Destination, part int64) (wrong, allowed string) {
	to, ok := dst.(store.MultipartUploader)
	if !ok || part == 0 {
		return "", ""
	}
	smallest, largest, _ := to.PartLimits()
	unit, in := int64(1), ""
	if by, ok := dst.(store.PartUnit); ok {
		unit = by.PartUnit()
		in = ", in multiples of " + conf.SizeText(unit)
	}
	if part >= smallest && part <= largest && part%unit == 0 {
		return "", ""
	}
	return fmt.Sprintf("the destination does not support a part size of %s", conf.SizeText(part)), fmt.Sprintf("%s to %s%s",
		conf.SizeText(smallest), conf.SizeText(largest), in)
}

// checkSupported returns an error if the opened destination does not support the given storage
// class or part size.
func checkSupported(at *Side, dst store.Destination, class string, part int64) error {
	m := findUnsupported(dst, class, part)
	if m.key == "" {
		return nil
	}
	return &sideError{at, &store.Error{Op: "open", Class: store.Misconfigured, Err: fmt.Errorf("%s: %s; allowed: %s", m.key, m.problem, m.allowed)}}
}

// CheckSupported returns a usage error if the destination does not support the job's storage class,
// part size or requested values, so that the job fails before anything is sent. If the destination
// cannot be opened here, the check is left to the node that runs the job.
func (a *Env) CheckSupported(ctx context.Context, job *conf.Job, ends Sides) error {
	class := preserveOf(job.Preserve).Class
	requests := conf.SetsValues(&job.Spec) || job.ObjectLock != fsm.LockSpec{}
	if class == "" && job.Multipart.PartSize == 0 && !requests || ends.Destination == nil || job.Type != fsm.TypeCopy {
		return nil
	}
	if job.Buckets.All {
		return nil // each child checks its own destination
	}
	d := ends.Destination
	cfg := d.Config()
	cfg.Concurrency = 1
	dst, err := a.openStore(ctx, cfg)
	if err != nil {
		return nil
	}
	m := cmp.Or(findUnsupported(dst, class, job.Multipart.PartSize), unsupportedRequest(dst, new(SpecOf(a.Stores, job, ends))))
	if err := dst.Close(); err != nil {
		return exitcode.FatalError(fmt.Errorf("close %s: %w", d.At, err))
	}
	if m.key != "" {
		return exitcode.UsageError(job.Fail(m.key, m.problem, m.allowed))
	}
	return nil
}
