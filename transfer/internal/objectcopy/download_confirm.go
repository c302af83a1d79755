package objectcopy

import (
	"context"
	"errors"
	"io"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// distrusted reports whether the source is a web server whose validators have proved unreliable.
func (s sourceReader) distrusted() bool {
	from, ok := s.Options.Source.(store.Fetcher)
	return ok && from.Distrusts(s.src.Name())
}

// confirmDownload is the part of confirm that follows the checksums. A web server keeps sending a file that is
// rewritten during the response, so it is asked again if a previous copy is at stake.
func (s sourceReader) confirmDownload(ctx context.Context, sums store.Checksums) error {
	d := s.download
	switch {
	case !s.replaces(), s.res.SourceChecked != "":
		return nil
	case d.object.Size == store.UnknownSize: // A file would have a length.
		return nil
	case s.distrusted() && d.object.OneStream: // The server generates the content, so no further check is possible.
		return nil
	}
	// The destination may be waiting for the last bytes.
	s = s.with(s.Requests.WithStores(d.origin.Raw, s.Options.Destination).Unmetered())
	now, err := s.stat(ctx)
	switch {
	case err != nil, s.isVersion(&now):
		return err
	case !s.distrusted():
		return s.changedError(errors.New("its size or modification time changed while it was being read"))
	case now.Size == s.src.Size && !now.ModTime.After(s.src.ModTime): // Another mirror has responded.
		return nil
	}
	return s.confirmBySecondDownload(ctx, sums)
}

// confirmBySecondDownload returns an error of class Changed unless a second response has the same content.
func (s sourceReader) confirmBySecondDownload(ctx context.Context, first store.Checksums) error {
	body, _, err := s.Requests.Source().Open(ctx, s.src.Name(), store.OpenOptions{Length: -1})
	if err != nil {
		return sourceErr(err)
	}
	defer body.Close()
	hash, content := checksum.NewHasher(checksum.SetOf(first)), s.Requests.Source().Reader(body)
	if _, err := io.Copy(hashWriter{hash}, io.LimitReader(content, s.src.Size+1)); err != nil {
		return sourceErr(err)
	}
	if equal, _, _ := first.Match(hash.Sums()); !equal {
		return s.changedError(errors.New("two downloads have different content"))
	}
	return nil
}

type hashWriter struct{ hash *checksum.Hasher }

func (w hashWriter) Write(p []byte) (int, error) {
	w.hash.Add(p)
	return len(p), nil
}

// downloadNote returns Result.Note for a download that has been copied.
func (s sourceReader) downloadNote() string {
	sized := s.download.object.Size != store.UnknownSize
	isLarge := s.src.Size >= s.Options.MultipartThreshold(s.Node.Tuning)
	switch {
	case sized && !isLarge && !s.distrusted(): // Any server would have got the same request.
		return ""
	case s.res.SourceChecked != "":
		return record.ReasonWholeChecksum
	case sized, s.listed.Size != nil:
		return record.ReasonWholeLength
	}
	return record.ReasonWholeEnd
}
