// Package objectcopy copies one object from a source store to a destination store, and verifies the copy.
//
// Start with [Copy] in copy.go. Its [Env] is the same for all objects of a task, and holds the job's
// [Options]. Its [Request] says which object to copy and what that one copy may do. The package does not
// list, compare or count keys: package transfer decides that an object must be copied, and turns the
// [Result] into a record.
//
// The other entry points are variants of a copy:
//
//   - [Versions.Copy] appends one version to a history, and [BackUp] saves a destination object.
//   - [WriteStream] writes content of unknown length, and [SendParts] helps with another node's upload.
//   - [Estimate], [LossesOfCopy], [LossesOfMove] and [CompareProperties] prepare a write without sending
//     it, to predict its cost or to check an existing copy.
//
// # Adding an option
//
// An option that determines a property of the copy, such as a header, belongs in properties.Rules, because
// comparisons must know it too. Any other option of a job goes in [Options], which newCopySetup in
// transfer/copy_env.go fills in from a transfer.Job. [ForVersion] and newBackupCopier derive their own
// options, and TestDerivedOptions fails until its table says whether they keep a new one. docs/dev/recipes.md
// describes the way from a job file to transfer.Job.
//
// An option that varies between objects goes in [Request], and newCopier passes it on to copyState. runCopy
// in transfer/copy_handler.go sets it. The other entry points make their own requests, without it.
//
// In a test, newCopyBench copies an object between two in-memory stores. A table of sceneRows tests a
// decision, and sceneHistory is a store with versions.
//
// # The parts of a copy
//
// Four types share one copyState, which has the key, the source version, the write condition and the result:
//
//   - copier repeats the copy if either side changes (copy.go), chooses a method (method.go), and writes.
//   - sourceReader reads one version of the source, and confirms it (source*.go).
//   - metadataBuilder builds the metadata for the write, and records what is lost (metadata*.go).
//   - verifier checks the stored object, renews a failed condition, and deletes a corrupt copy (verify.go).
//
// For a small object, Copy reaches putBufferedOnce in put.go through copy, run, copyVersion, write and
// attempt. That function calls readWhole, putOptions and putBytes, which ends with checkResponse. Back in
// copyVersion, checkContent reads the copy if the response has not settled the matter. Package proof does
// the reading and comparing.
//
// Three paths end without checkContent, so a new check must consider them:
//
//   - With Request.MayDefer, a small new file becomes a [Deferred], which the caller writes in a bundle with
//     others. Deferred.Check then calls only checkResponse.
//   - If a write's condition fails, as it does after a lost response, renewCondition may find an equal object
//     in place. Another client may have written that, so it must never be deleted.
//   - [BackUp] writes nothing if an earlier attempt has left an equal backup.
//
// chooseMethod prefers the methods in this order, and takes the next if a store declines one. The sizes are
// those of limit.DefaultTuning.
//
//   - If the destination can copy from the source, it does (server.go).
//   - Up to 4 MiB are buffered, so that the request can include the checksum (put.go).
//   - With reflink=auto, a file is cloned, and the checksum is computed from the clone (ranges.go).
//   - Less than 64 MiB are streamed in one request (put.go).
//   - A larger object is uploaded in concurrent parts, with the source's part size if that is known, so that
//     the ETags match (multipart*.go). Nodes that would finish them sooner take over ranges of parts.
//   - A large file is written in concurrent ranges (ranges.go). If the source has only a whole-object hash,
//     package readahead feeds them to it in order.
//
// Before a method writes to a bucket, it calls planRestriction (restriction.go), which keeps a private
// object private or refuses the copy.
//
// # Replacing an object
//
// If the store supports it, each write is conditional on the destination state that the comparison saw.
// This also blocks late writes from a previous owner of the task. A [Replacer] can refuse an overwrite.
//
// An existing object is replaced only by a complete copy whose source has been rechecked.
// sourceReader.confirm compares the data read with the source's checksum and, unless the reads were
// conditional on an ETag, stats the source again. Each method calls it before its irreversible step: the
// PUT from memory, the last bytes of a streamed body, the rename of a file, or the completion of an upload.
// For parts that are copied server-side, the checksums that the store reports take the place of the data
// read. Before a server-side copy in one request, a small source object is read, and a larger one is copied
// into a trial upload that is then aborted.
//
// A growing file is hashed before its length is taken, and the copy must have the same hash. A log file
// passes this check, and a database file that is modified in place fails it. Unless it is a log, it
// must also begin with the copy that it replaces (source_unfinished.go).
//
// A replacement also announces a checksum, so that the server rejects corrupt content instead of committing
// it (announce.go). A streamed object uses its source's checksum if it can. Otherwise a file is read twice,
// and a download is held in the memory for parts or, failing that, repeated. Only a part that is streamed
// from a bucket may go without, if its response is known to have a checksum to compare before the completion.
//
// An object that is read in one request is checked against a multipart ETag too (source_etag.go). After
// any mismatch with such an ETag, the source is asked for the sizes of its parts (source_parts.go).
//
// After the write, only corruption at the destination can still be discovered. verifier.discardDamaged
// deletes such a copy, because a later pass copies a missing key but might mistake a corrupt object of the
// right size for a good one. If the source has been deleted in the meantime, the copy is kept and the key
// fails. docs/reference/comparison.md explains what each checksum proves.
//
// # Optional parts
//
// An error code does not show which part of a request a server rejects. A plainer.Trial therefore repeats a
// rejected write in plainer forms (forms.go), starting with the one that the error points to or that loses
// least. Only a form that succeeds leads to a conclusion. Throttling, outages, conflicts and checksum
// mismatches start no trial. Encryption, ACLs, locks and requested values are never left out. Neither are
// tags if the bucket's policy depends on tags, or if preserve.tags is set and they are denied with 403.
// Later writes omit:
//
//   - a redirect, an inherited storage class or optional tags after 3 trials with that value, or after 20
//     different values if none was ever accepted. Denials do not count, and each copy reports its loss.
//   - a server-side copy after 20 trials in a row.
//   - a multipart upload never, because asking costs little beside a large object.
//   - Expect, a checksum or a condition after one trial, or two if the error points to no header. The store
//     decides that (store/s3/optional.go), and does not suspect a header that it has seen accepted.
//
// A 403 or 404 can remove only tags, a server-side copy, Expect, a CRC or a second checksum. Once three
// objects in a directory have been denied in every form, the others there get one request each. The store
// likewise stops its trials for tagged writes once three have failed in every form with one error. Each
// conclusion is tested again at every 50th use.
//
// # Keeping ETags
//
// A migration writes an object in parts exactly if its source was (etag.go), unless that cannot keep the
// ETag, or the requests are too large for the destination (oversize.go). It never dictates an ETag, which
// would then prove nothing.
//
// # Limits on parts
//
// An upload whose parts are rejected for their number or size starts over with those that the error
// suggests, and the job's later uploads begin with them (multipart_limits.go). A part size that the job sets
// is only ever raised, to fit the number of parts. If nothing is left to try, the error names the option
// that helps (multipart_remedy.go).
//
// # Checksums of parts
//
// choosePartSums selects one checksum for each side of the copy, and the same one for both if it can. A
// buffered part for an S3 destination always gets a CRC64NVME. Depending on the source, it also gets:
//
//   - the source's CRC of the whole object and, with a multipart ETag, an MD5 until a response has
//     contained the CRC;
//   - an MD5 if there is only a multipart ETag, which is sent until a part's ETag has been shown to be its MD5;
//   - the source's MD5 of the whole object if there is nothing else, in order and while the part is sent.
//
// If the destination checks no CRC for parts, they also get an MD5. An encrypted bucket counts as such a
// destination until it has checked a CRC, because its responses have no MD5 to compare. The CRCs are computed
// while the part is read. If a response has none of the computed checksums, the part is still in memory and
// is hashed again. If the parts are those of the source and only a CRC was computed, the MD5s in the
// responses give the multipart ETag, which shows that the object was assembled from the verified parts.
//
// Package md5lanes needs more streams than there are whole parts in memory. The parts of a file are therefore
// streamed if the destination checks no CRC and has returned a correct MD5. Buffered parts are read one after
// another, so each would be hashed alone. Once an S3 upload has returned a correct MD5, its parts are sent
// without a checksum, unless the source has a CRC64NVME. checksum.MD5Batcher hashes all parts in flight
// together, as soon as they fill the memory or a response needs an MD5. In both cases a part that differs is
// sent again before the upload is completed. It gets only one attempt without a checksum; see
// multipart_sums.go. Neither case applies to a replacement.
//
// If the source has only a multipart ETag and the upload has the same parts, such parts are streamed and get
// no MD5 at all. The MD5s in the responses must then combine to that ETag before the upload is completed.
// Otherwise the parts are read again and compared with the responses (multipart_unhashed.go). A checkpoint
// lists them apart from the verified parts. Parts for another node's upload are always hashed.
//
// The whole-object MD5s of several objects are computed in lockstep, with one lane for each. A hash waits
// for the others only in proportion to the time that it spends waiting for its own data, so a slow object
// does not hold up a fast one. Objects of 2 to 16 KiB are hashed too quickly to be worth a wait. Their
// goroutines yield once, and share the lanes with any others that were ready to run.
//
// # Resuming an upload
//
// An upload saves a checkpoint periodically and when it is stopped. It has the ETag and checksums of each
// verified part, and the state of the whole-object hash. It is stored in the spool, and the replicated state
// (package uploadstate) refers to it. The next owner accepts the parts that the destination still lists
// unchanged, unless the source file's ctime or inode number has changed. Without a checkpoint, the parts are
// compared with the source. An upload starts over if the object would now get different headers.
//
// SendParts reports the ctime and inode number that it saw. If the source has no conditional reads, a later
// owner accepts that share of the parts only if it sees the same values. Otherwise it takes the share back,
// and treats its uploaded parts like parts without a checkpoint.
//
// # Downloads
//
// A web server (a store.Fetcher) may not be able to send the same version twice. A round therefore takes a
// URL's content from one unconditional response, which defines the version (download.go). Only an object that
// is written in parts or ranges is read in several, and only while its host has shown no fault. The store
// notices wrong ranges. If an object seems to change in two rounds, nextVersion blames its host's validators.
//
// A download is passed on as it arrives. If its length is unknown, or a method would read it in ranges or
// twice (errMustHold), it is first held in memory or a temporary file, which then serves as the source
// (download_held.go). download_confirm.go protects a previous copy from a file that is being rewritten.
//
// # Streams
//
// A stream that ends within its first part is an ordinary copy from memory. A longer one is a multipart
// upload with the growing or equal parts of package streamparts. The data cannot be read again, so a part
// keeps its buffer until it is verified, and an upload never starts over. The [StreamGuard] checks the old
// object after the first part, and again before the upload is completed.
package objectcopy
