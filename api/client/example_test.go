package client_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

func Example() {
	addr, tokenFile, stop := startNode()
	defer stop()
	ctx := context.Background()

	token, err := client.ReadToken(tokenFile)
	if err != nil {
		panic(err)
	}
	c, err := client.NewClient(addr, token)
	if err != nil {
		panic(err)
	}
	defer c.Close()

	// The description is a job file. Sending it again with the same nonce does not add a second job.
	nonce := make([]byte, 16)
	rand.Read(nonce)
	id, err := c.Submit(ctx, []byte(`{"id": "music", "source": {"url": "s3://old/"}, "destination": {"url": "s3://new/"}}`), nonce)
	if err != nil {
		panic(err)
	}

	// Wait until the job has ended.
	poller := c.PollJob(id)
	for {
		job, err := poller.Next(ctx, 2*time.Second)
		if err != nil {
			panic(err)
		}
		if job.State.Ended(job.NextRetryAt != nil) {
			fmt.Printf("%s %s: %d objects copied\n", job.ID, job.State, job.Objects.Copied)
			return
		}
	}
	// Output: music succeeded: 7 objects copied
}

func ExampleClient_Jobs() {
	c, stop := connect()
	defer stop()

	list, err := c.Jobs(context.Background())
	if err != nil {
		panic(err)
	}
	for _, job := range list.Jobs {
		fmt.Printf("%s: %s, %d%% done, %d failed\n", job.ID, job.State, job.Percent(), job.Objects.Failed)
	}
	// Output:
	// logs: succeeded, 100% done, 0 failed
	// photos: failed, 100% done, 3 failed
}

func ExampleClient_Errors() {
	c, stop := connect()
	defer stop()

	for from := ""; ; {
		page, err := c.Errors(context.Background(), "photos", from, 2)
		if err != nil {
			panic(err)
		}
		for _, e := range page.Errors {
			fmt.Printf("%s: %s\n", e.Exact(), e.Reason)
		}
		from = page.Continue
		if from == "" {
			break
		}
	}
	// Output:
	// a.jpg: access denied
	// b.jpg: access denied
	// c.jpg: access denied
}

func ExampleProblem() {
	c, stop := connect()
	defer stop()

	_, err := c.Continue(context.Background(), "logs")
	var problem *client.Problem
	switch {
	case errors.As(err, &problem) && problem.Code() == client.CodeJobState:
		fmt.Println("the job must be", problem.Allowed)
	case errors.Is(err, client.ErrUnreachable):
		fmt.Println("try another node")
	case err != nil:
		panic(err)
	}
	// Output: the job must be [paused]
}
