package objectcopy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/internal/partlimit"
	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The optional parts of a copy. Encryption, ACLs, locks and requested values are not among them.
const (
	optRedirect plainer.Parts = 1 << iota
	optClass
	optTags
	optMultipart  // comes late, because the experiment sends the whole object
	optServerCopy // is given up for the rest of the copy, and so is in no Trial

	optMetadata = optRedirect | optClass | optTags
)

// manyRejections is the number of objects from which a job generalizes. A few prove little: S3 denies
// the server-side copies of only the tagged objects, and a server may reject only some tags.
const manyRejections = 20

// rejections holds the results of a job's experiments. It is safe for concurrent use.
type rejections struct {
	plainer.Findings
	accepted atomic.Uint32 // the parts that any successful write had
	warned   atomic.Bool   // a denied server-side copy has been logged
	size     sizeLimit
	parts    partlimit.Learned

	announcedPart atomic.Bool // a learned part size has been logged
}

// copyForm holds the optional parts that one copy leaves out.
type copyForm struct {
	learned *rejections
	trial   plainer.Trial
	// recalled holds the parts that were looked up in learned, and skipped those that it rules out.
	recalled, skipped plainer.Parts
	copyRejection     error // the reason why the copy is not server-side after all, or nil
	breaks            int   // the broken attempts to send the object in one request
}

// write calls attempt until the destination accepts a form of the copy, or no form is left.
func (c *copier) write(ctx context.Context) error {
	form := &c.form
	form.trial = plainer.Trial{}
	if c.serverSide {
		form.copyRejection = form.learned.Recall(plainer.Finding{Part: optServerCopy}, manyRejections)
		c.serverSide = form.copyRejection == nil
	}
	triesServer := c.serverSide
	for {
		c.res = Result{}
		err := c.attempt(ctx)
		if err == nil || !c.prepareAnotherWrite(ctx, err) {
			c.conclude(err, triesServer)
			return c.withTagsHint(ctx, c.withSizeRemedy(err))
		}
	}
}

// prepareAnotherWrite reports whether a write that has failed with err is repeated, either without its
// condition or in a plainer form.
func (c *copier) prepareAnotherWrite(ctx context.Context, err error) bool {
	return c.verifier.dropDeniedCondition(ctx, err) || c.nextForm(ctx, err)
}

// nextForm selects a plainer form after a write has failed with err, or returns false.
func (c *copier) nextForm(ctx context.Context, err error) bool {
	suspects := c.suspects(err)
	if suspects&optTags != 0 && properties.PolicyUsesTags(ctx, c.Options.DestinationBucket) {
		suspects &^= optTags
	}
	return suspects != 0 && !c.isFutile(err) && c.form.trial.Next(err, suspects, optClass.If(namesClass(err)))
}

// withTagsHint returns err, with a hint if tags that could not be left out may have caused it.
func (c *copier) withTagsHint(ctx context.Context, err error) error {
	e, ok := errors.AsType[*store.Error](err)
	if !ok || e.Hint != "" || !c.mayBeCausedByTags(err, e) {
		return err
	}
	hinted := *e
	hinted.Hint = "the destination may not accept the object's tags"
	switch {
	case properties.PolicyUsesTags(ctx, c.Options.DestinationBucket):
		hinted.Hint += ", which are required while its bucket policy depends on tags"
	case !properties.HasTags(c.Options.Requested) && c.meta.rewrite == nil:
		hinted.Hint += "; to copy without them, set preserve.tags=false"
	}
	return &hinted
}

// mayBeCausedByTags reports whether the tags of the latest write can explain err, which wraps e.
func (c *copier) mayBeCausedByTags(err error, e *store.Error) bool {
	switch {
	case !sendsMetadata(e.Op), len(c.meta.written.Tags) == 0:
		return false
	case !plainer.IsInvalid(err), namesClass(err):
		return false
	case e.Code == "InvalidTag":
		return true
	}
	cleared := c.form.trial.Suspects | plainer.Parts(c.form.learned.accepted.Load())
	return cleared&optTags == 0
}

// sendsMetadata reports whether the operation op normally carries an object's metadata.
func sendsMetadata(op string) bool { return op == "put" || op == "create upload" }

// suspects returns the optional parts of the latest write that can have caused err.
func (c *copier) suspects(err error) plainer.Parts {
	sent, op := c.meta.optionalParts(&c.meta.written), operationOf(err)
	if strings.EqualFold(c.meta.written.Class.Name, "standard") && !namesClass(err) {
		sent &^= optClass // Nearly every object has this class, and few requests name it.
	}
	switch {
	case isSourceErr(err) || request.IsAborted(err):
		return 0
	case namesClass(err):
		return sent & optClass
	case errors.Is(err, store.ErrNoParts):
		return sent | optMultipart.If(c.src.Size <= maxSinglePut)
	case !plainer.IsRejection(err), isTooLarge(err):
		return 0
	case store.IsDenied(err) && c.Options.Keep.Tags:
		return 0 // The permission can be granted, and users' policies may depend on the tags.
	case plainer.IsAmbiguous(err):
		sent &= optTags // Only tags need a permission of their own.
	}
	// Azure gets the metadata of an upload with its completion.
	late := op == "complete upload" && c.Options.Destination.Abilities().Scheme == "azblob" && store.ClassOf(err) != store.NotFound
	return sent.If(sendsMetadata(op) || late)
}

func namesClass(err error) bool {
	return errors.Is(err, store.ErrClassRejected) || store.CodeOf(err) == "InvalidStorageClass"
}

// operationOf returns the store.Error.Op of err, or "".
func operationOf(err error) string {
	if e, ok := errors.AsType[*store.Error](err); ok {
		return e.Op
	}
	return ""
}

// parentOf returns key up to and including its last "/".
func parentOf(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

// isFutile reports whether err is the first denial of this copy, and the latest copies to the same
// directory were denied in every form.
func (c *copier) isFutile(err error) bool {
	isFirstDenial := store.IsDenied(err) && c.form.trial.Cause == nil && c.form.copyRejection == nil
	return isFirstDenial && c.form.learned.Recall(plainer.Finding{Scope: parentOf(c.key)}, plainer.Enough) != nil
}

// streamsAfter reports whether an object should be streamed after its server-side copy returned err.
// Such a copy can need permissions that streaming does not, and some servers cannot find its source.
func (c *copier) streamsAfter(err error) bool {
	if err == nil {
		return false
	}
	hasPlainerForm := c.suspects(err)&optMetadata != 0 && c.form.trial.Omit&optMultipart == 0
	if hasPlainerForm {
		return false
	}
	op, class := operationOf(err), store.ClassOf(err)
	isCopy := op == "copy" || op == "copy part"
	switch {
	case class == store.Auth && op == string(request.OpStat) && !isSourceErr(err):
		return false // the copy was made, and only its verification was denied
	case c.isFutile(err):
		return false
	case class == store.Auth, isCopy && plainer.IsRejection(err):
		c.form.copyRejection = err
		return true
	default:
		return class == store.Permanent
	}
}

// conclude records the result of a copy's last form.
func (c *copier) conclude(err error, triedServer bool) {
	form, learned := &c.form, c.form.learned
	cause, streamed := form.trial.Cause, triedServer && form.copyRejection != nil
	if err != nil {
		triedOtherForms := cause != nil || streamed
		if store.IsDenied(err) && !isSourceErr(err) && triedOtherForms {
			learned.Confirm(plainer.Finding{Scope: parentOf(c.key)}, err)
		}
		return
	}
	learned.Refute(plainer.Finding{Scope: parentOf(c.key)})
	if c.serverSide {
		learned.Refute(plainer.Finding{Part: optServerCopy})
	} else if streamed {
		learned.Confirm(plainer.Finding{Part: optServerCopy}, form.copyRejection)
		if store.ClassOf(form.copyRejection) == store.Auth && !learned.warned.Swap(true) {
			c.Node.Log.Warn("a server-side copy was denied, so such objects are streamed, and keep their tags only with preserve.tags; "+
				"grant the permission, or set server_side_copy: false", "job", c.Options.JobID, "error", form.copyRejection)
		}
	}
	sent := c.meta.optionalParts(&c.meta.written)
	learned.accepted.Or(uint32(sent | optTags.If(len(c.meta.written.Tags) > 0)))
	if cause == nil && !learned.Any() { // There is no finding to add or refute.
		return
	}
	for part := optRedirect; part <= optTags; part <<= 1 {
		switch {
		case sent&part != 0:
			learned.Refute(c.meta.findingFor(part))
		case form.trial.Omit&part == 0 || store.IsDenied(cause): // A denial may apply to only some keys.
		case learned.Confirm(c.meta.findingFor(part), cause) == 1 && store.CodeOf(cause) != "InvalidTag":
			learned.Confirm(plainer.Finding{Part: part}, cause) // counts the different values
		}
	}
}

// optionalParts returns the parts of m that the job may leave out.
func (b *metadataBuilder) optionalParts(m *store.Metadata) plainer.Parts {
	keep := &b.Options.Keep
	preservesTags := keep.Tags && !keep.OptionalTags
	needsTags := preservesTags || properties.HasTags(b.Options.Requested) || b.rewrite != nil
	return optRedirect.If(m.Redirect != "") | optClass.If(m.Class.Name != "" && keep.Class == "") |
		optTags.If(len(m.Tags) > 0 && !needsTags)
}

// findingFor returns the finding that the destination rejects the source's value of a part.
func (b *metadataBuilder) findingFor(part plainer.Parts) plainer.Finding {
	m := b.sourceMetadata()
	switch part {
	case optRedirect:
		return plainer.Finding{Part: part, Scope: m.Redirect}
	case optClass:
		return plainer.Finding{Part: part, Scope: fmt.Sprint(m.Class)}
	}
	return plainer.Finding{Part: part, Scope: fmt.Sprintf("%q", m.Tags)}
}

// isKnownRejected reports whether the destination has rejected the source's value of a part several
// times, or else many other values without ever accepting one.
func (b *metadataBuilder) isKnownRejected(part plainer.Parts) bool {
	learned := b.form.learned
	switch {
	case !learned.Any():
		return false
	case learned.Recall(b.findingFor(part), plainer.Enough) != nil:
		return true
	case plainer.Parts(learned.accepted.Load())&part != 0: // Some value has been accepted.
		return false
	}
	return learned.Recall(plainer.Finding{Part: part}, manyRejections) != nil
}

// withoutRejected returns m without the parts that the current form leaves out, and records them as lost.
func (b *metadataBuilder) withoutRejected(m store.Metadata) store.Metadata {
	form, optional := &b.form, b.optionalParts(&m)
	for part := optRedirect; part <= optional; part <<= 1 {
		// A part is looked up only once, so that the forms of a trial differ in nothing else.
		form.skipped |= part.If(optional&^form.recalled&part != 0 && b.isKnownRejected(part))
		loss := store.Loss{Reason: properties.ReasonRejected}
		switch part & optional & (form.skipped | form.trial.Omit) {
		case optRedirect:
			loss.What, m.Redirect = properties.RedirectLoss, ""
		case optClass:
			loss.What, loss.Name, m.Class = "storage class", m.Class.Name, store.StorageClass{}
		case optTags:
			loss.What, m.Tags = properties.TagLoss, nil
		default:
			continue
		}
		if store.IsDenied(form.trial.Cause) {
			loss.Reason += ": " + errorCode(form.trial.Cause)
		}
		b.addLosses(loss)
	}
	form.recalled |= optional
	return m
}
