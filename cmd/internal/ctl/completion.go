package ctl

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// completionTimeout limits how long shell completion waits for a node.
const completionTimeout = time.Second

// completionQuery fetches completions and their descriptions from a node.
type completionQuery func(ctx context.Context, c *client.Client) ([]cobra.Completion, error)

// queryCompletions calls the function do to fetch completions from the node. It ignores errors,
// because shell completion cannot display them.
func (a *app) queryCompletions(cmd *cobra.Command, f *clientFlags, do completionQuery) []cobra.Completion {
	c, err := a.client(f)
	if err != nil {
		return nil
	}
	defer c.Close()
	parent := cmd.Context()
	if parent == nil {
		parent = context.Background()
	}
	ctx, cancel := context.WithTimeout(parent, completionTimeout)
	defer cancel()
	words, err := do(ctx, c)
	if err != nil {
		return nil
	}
	return words
}

// completeJobs returns a function that completes up to maxArgs distinct job IDs.
func (a *app) completeJobs(f *clientFlags, maxArgs int) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(given) >= maxArgs {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return term.FilterPrefix(word, without(a.queryCompletions(cmd, f, jobWords), given)), cobra.ShellCompDirectiveNoFileComp
	}
}

func jobWords(ctx context.Context, c *client.Client) (words []cobra.Completion, err error) {
	list, err := c.Jobs(ctx)
	if err != nil {
		return nil, err
	}
	for i := range list.Jobs {
		words = append(words, cobra.CompletionWithDesc(list.Jobs[i].ID, string(list.Jobs[i].State)))
	}
	return words, nil
}

// completeJobFlag returns a function that completes a job ID as a flag value.
func (a *app) completeJobFlag(f *clientFlags) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return term.FilterPrefix(word, a.queryCompletions(cmd, f, jobWords)), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeMachines returns a function that completes node addresses.
func (a *app) completeMachines(f *clientFlags) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return term.FilterPrefix(word, a.queryCompletions(cmd, f, func(ctx context.Context, c *client.Client) (words []cobra.Completion, err error) {
			list, err := c.Machines(ctx)
			if err != nil {
				return nil, err
			}
			for _, m := range list.Nodes {
				words = append(words, cobra.CompletionWithDesc(m.Address, display.ShortID(m.ID)+", "+m.State))
			}
			return words, nil
		})), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeTokens returns a function that completes token names.
func (a *app) completeTokens(f *clientFlags) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return term.FilterPrefix(word, without(a.queryCompletions(cmd, f, func(ctx context.Context, c *client.Client) (words []cobra.Completion, err error) {
			list, err := c.Tokens(ctx)
			if err != nil {
				return nil, err
			}
			for i := range list.Tokens {
				words = append(words, cobra.CompletionWithDesc(list.Tokens[i].Name, string(list.Tokens[i].Role)))
			}
			return words, nil
		}), given)), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeSettings returns a function that completes setting names as "KEY=". It does not complete
// values.
func (a *app) completeSettings(f *clientFlags) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		const directive = cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
		if strings.Contains(word, "=") {
			return nil, directive
		}
		words := a.queryCompletions(cmd, f, func(ctx context.Context, c *client.Client) (words []cobra.Completion, err error) {
			list, err := c.Settings(ctx)
			if err != nil {
				return nil, err
			}
			for _, s := range list.Settings {
				words = append(words, cobra.CompletionWithDesc(s.Name+"=", s.Meaning))
			}
			return words, nil
		})
		taken := make([]string, len(given))
		for i, g := range given {
			key, _, _ := strings.Cut(g, "=")
			taken[i] = key + "="
		}
		return term.FilterPrefix(word, without(words, taken)), directive
	}
}

// completeWebhooks returns a function that completes webhook names.
func (a *app) completeWebhooks(f *clientFlags) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(given) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return term.FilterPrefix(word, a.queryCompletions(cmd, f, func(ctx context.Context, c *client.Client) (words []cobra.Completion, err error) {
			list, err := c.Settings(ctx)
			if err != nil {
				return nil, err
			}
			for _, s := range list.Settings {
				if name, field, ok := settings.WebhookOf(s.Name); ok && field == settings.WebhookURL && s.Origin == "set" {
					words = append(words, name)
				}
			}
			return words, nil
		})), cobra.ShellCompDirectiveNoFileComp
	}
}

// without returns the words that do not occur in the list given.
func without(words []cobra.Completion, given []string) []cobra.Completion {
	return slices.DeleteFunc(words, func(w cobra.Completion) bool {
		word, _, _ := strings.Cut(w, "\t")
		return slices.Contains(given, word)
	})
}
