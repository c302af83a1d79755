package objectcopy

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// method is a way to write an object. The values are bits, so a method can also hold a set.
type method uint16

// The methods, in the order in which chooseMethod prefers them.
const (
	byMarker     method = 1 << iota // an empty directory marker, or a directory
	bySymlink                       // a symbolic link, or the object that represents one
	byHardLink                      // a link to this node's copy of another name of the file
	byRename                        // no write, because a move will rename the file
	byServerCopy                    // the destination copies the object itself
	byBuffer                        // one request from memory, which can include the checksum
	byClone                         // a reflink
	byStream                        // one request that is hashed while it is sent
	byParts                         // a concurrent multipart upload
	byRanges                        // concurrent writes to one file

	unbuffered  = byStream | byParts | byRanges
	readsFirst  = byBuffer | byStream  // these open the source before they need its tags
	readsXattrs = byBuffer | bySymlink // these get the extended attributes themselves
)

// chooseMethod returns the best method for the version being copied. The argument declined holds the
// methods that turned out not to work for it. chooseMethod sends no requests.
func (c *copier) chooseMethod(declined method) method {
	size, inParts := c.src.Size, c.partsThreshold()
	switch {
	case c.src.Kind == store.KindDir || c.Options.IsFilledMarker(&c.src):
		return byMarker
	case c.src.Kind == store.KindSymlink:
		return bySymlink
	case declined&byHardLink == 0 && c.link.CanLink(&c.src):
		return byHardLink
	case declined&byRename == 0 && c.mayRename && !c.replaces():
		return byRename
	case c.serverSide:
		return byServerCopy
	case size <= min(c.Node.Tuning.BufferedMax, inParts-1) && c.Requests.MaxBurst() >= size:
		return byBuffer
	}
	if to, ok := c.Options.Destination.(store.Cloner); ok && declined&byClone == 0 && to.Clones(c.Options.Source) {
		return byClone
	}
	if c.prefersOneRequest(inParts, declined) {
		return byStream
	}
	switch c.Options.Destination.(type) {
	case store.MultipartUploader:
		return byParts
	case store.RangeWriter:
		return byRanges
	}
	return byStream
}

// prefersOneRequest reports whether an object that is not buffered is streamed instead of being divided.
// inParts is the result of partsThreshold.
func (c *copier) prefersOneRequest(inParts int64, declined method) bool {
	switch {
	case declined&byParts != 0: // Nothing else is left.
		return true
	case declined&byStream != 0, c.needsSumFirst():
		return false
	case c.src.Size < inParts:
		return true
	}
	_, needsParts := c.Options.Destination.(store.MultipartUploader)
	return c.src.OneStream && (c.src.Size <= maxSinglePut || !needsParts)
}

// attempt copies the object once, using the best method that works, and checks the response.
func (c *copier) attempt(ctx context.Context) error {
	c.progress.Restart()
	if c.src.Kind == store.KindSkipped {
		return &store.Error{Op: "copy", Key: c.key, Class: store.Permanent, Err: fmt.Errorf("not a regular file: %s", c.src.Reason)}
	}
	if c.src.Kind != store.KindSymlink {
		if err := c.meta.startDetails(ctx, c.Options.mayKnowTags(&c.src)); err != nil {
			return err
		}
	}
	if err := c.planRestrictionEarly(ctx); err != nil {
		return err
	}
	var declined method
	for {
		m := c.chooseMethod(declined)
		if m&(byParts|byRanges) != 0 && c.source.streamsDownload() {
			return errMustHold
		}
		if m&readsXattrs == 0 {
			if err := c.meta.readXattrs(ctx); err != nil {
				return err
			}
		}
		if m&readsFirst == 0 {
			if err := c.meta.finishTags(ctx); err != nil {
				return err
			}
		}
		if m&unbuffered != 0 && declined&unbuffered == 0 {
			if err := c.prepareHeaders(ctx); err != nil {
				return err
			}
		}
		if done, err := c.putBy(ctx, m, declined); done {
			return err
		}
		declined |= m
	}
}

// prepareHeaders reads as much of a file as its headers require. Content that is not in memory is
// sent after its headers, so they cannot be derived from it on the way.
func (c *copier) prepareHeaders(ctx context.Context) error {
	if c.meta.needsHead() {
		if err := c.source.readHead(ctx); err != nil {
			return err
		}
	}
	return c.source.prehash(ctx)
}

// putBy writes the object with the method m. If done is false, m does not work for this object, and
// another method has to be tried.
func (c *copier) putBy(ctx context.Context, m, declined method) (done bool, err error) {
	switch m {
	case byMarker:
		return true, c.putMarker(ctx)
	case bySymlink:
		return true, c.putLink(ctx)
	case byHardLink:
		return c.putHardLink(ctx)
	case byRename:
		return c.planRename(ctx)
	case byBuffer:
		return true, c.putBuffered(ctx)
	case byClone:
		return c.putClone(ctx)
	case byRanges:
		return true, c.putRanges(ctx)
	case byServerCopy:
		err = serverCopier{c, c.Options.Destination.(store.Copier)}.copyServerSide(ctx)
		done = !c.streamsAfter(err)
		c.serverSide = c.serverSide && done
	case byStream:
		if declined&byParts != 0 {
			return true, c.putStream(ctx)
		}
		done, err = c.tryStream(ctx)
		// The store may turn out to require a checksum up front. A multipart upload can hash each
		// part before sending it.
		if store.ClassOf(err) == store.Permanent && c.needsSumFirst() {
			done = false
		}
	case byParts:
		done = c.form.trial.Omit&optMultipart == 0
		if done {
			err = c.putParts(ctx, c.Options.Destination.(store.MultipartUploader), nil)
		}
	}
	if !done {
		c.res = Result{}
	}
	return done, err
}

// needsSumFirst reports whether the destination requires a checksum before the content and supports
// multipart uploads.
func (c *copier) needsSumFirst() bool {
	chooser, ok := c.Options.Destination.(store.SumChooser)
	_, parts := c.Options.Destination.(store.MultipartUploader)
	return ok && parts && chooser.WantSums().Announced
}
