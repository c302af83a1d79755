package main

import (
	"context"
	"errors"
	"fmt"
	"os"
)

// tutorialBytes is the amount of content that the tutorial's S3 server keeps in memory.
const tutorialBytes = 1 << 30

// serve runs the S3 server and the mail server for the tutorial until ctx is done. It prints each
// email on standard output.
func serve(ctx context.Context, s3Address, smtpAddress string) (err error) {
	store, err := serveS3(s3Address, tutorialBytes)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.http.Close()) }()
	mail, err := serveMail(smtpAddress, func(message email) { fmt.Println(message) })
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "serving S3 at %s and SMTP at %s\n", store.URL, mail.Address)
	<-ctx.Done()
	return mail.smtp.Close()
}
