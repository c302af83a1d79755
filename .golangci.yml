# Configuration for golangci-lint v2, which `make lint` runs along with gofmt. The set of linters is
# deliberately small. govet replaces a separate run of go vet.
version: "2"

run:
  timeout: 30m # includes compiling every package and test on a machine with an empty cache
  build-tags: [integration, nightly, figures, live, moto]

linters:
  default: none
  enable:
    - depguard     # enforces the import rules in docs/dev/code-map.md that a linter can express
    - errcheck     # errors must not be ignored by accident
    - errorlint    # errors must be wrapped, and compared with errors.Is and errors.As
    - forbidigo    # bans specific calls in specific packages
    - gocritic
    - govet
    - ineffassign
    - lll
    - misspell
    - revive
    - staticcheck
    - unparam
    - unused
  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (io/fs.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*strings.Builder).WriteString
        - (*bytes.Buffer).WriteString
        - (*bytes.Buffer).WriteByte
        # These two only release resources, so their errors do not matter.
        - (*github.com/klauspost/compress/zstd.Encoder).Close
        - (github.com/bucketbrigade/brigade/transfer/store.Lister).Close
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^os\.Exit$
          msg: only cmd ends the process
        - pattern: ^log\.(Fatal|Panic|Print).*$
          msg: use log/slog, and end the process in cmd only
        - pattern: ^time\.(Now|Since|Until|Sleep|After|Tick|NewTimer|NewTicker)$
          msg: the state machine has no clock, the leader stamps times into commands
        - pattern: ^os\.SameFile$
          msg: use store.SameFile, which also accepts the results of package dirfd
    gocritic:
      disabled-checks:
        - ifElseChain
        - singleCaseSwitch
    govet:
      enable:
        - nilness
        - unusedwrite
    lll:
      line-length: 180 # new code wraps at 120; the extra room is for table rows and long messages
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
          arguments:
            - disableStutteringCheck
        - name: indent-error-flow
        - name: package-comments
        - name: receiver-naming
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: var-declaration
    staticcheck:
      # The default checks, except QF1001 (De Morgan's law), which is left to the author.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001]
    depguard:
      rules:
        fsm:
          files: ["**/fsm/*.go", "!$test"]
          deny:
            - {pkg: os, desc: the state machine does no I/O}
            - {pkg: net, desc: the state machine does no I/O}
            - {pkg: math/rand, desc: the state machine has no randomness}
            - {pkg: crypto/rand, desc: the state machine has no randomness}
            - {pkg: github.com/bucketbrigade/brigade, desc: fsm is at the bottom}
          allow: [github.com/bucketbrigade/brigade/internal/leaf/tally]
          list-mode: lax
        transfer:
          files: ["**/transfer/*.go", "!$test"]
          deny:
            - {pkg: github.com/bucketbrigade/brigade/fsm, desc: transfer knows nothing of clusters}
            - {pkg: github.com/bucketbrigade/brigade/cluster, desc: transfer knows nothing of clusters}
            - {pkg: github.com/bucketbrigade/brigade/scheduler, desc: transfer knows nothing of clusters}
            - {pkg: github.com/bucketbrigade/brigade/conf, desc: only cmd reads configuration}
            - {pkg: github.com/aws, desc: vendors' SDKs belong in their provider}
        all:
          files: ["$all"]
          deny:
            - {pkg: io/ioutil, desc: replaced by io and os}
            - {pkg: github.com/pkg/errors, desc: use fmt.Errorf with %w}
            - {pkg: github.com/stretchr/testify, desc: use testing and go-cmp}
  exclusions:
    generated: lax
    rules:
      # Type methods only return a name, so they need no comment.
      - linters: [revive]
        text: exported method \w+\.Type should have comment
      # Readers and listers never wrap io.EOF.
      - linters: [errorlint]
        source: io\.EOF
      # Only the state machine is forbidden to read the clock.
      - linters: [forbidigo]
        text: the state machine has no clock
        path-except: ^fsm/
      - linters: [forbidigo]
        text: the state machine has no clock
        path: _test\.go$
      - linters: [forbidigo]
        text: use store.SameFile
        path-except: ^transfer/store/(file/[^/]*|guard[^/]*)\.go$
      - linters: [forbidigo]
        text: use store.SameFile
        path: _test\.go$
      # cmd, tools and tests may exit the process.
      - linters: [forbidigo]
        text: (only cmd ends|end the process in cmd)
        path: ^(cmd|test|tools)/|_test\.go$
      # Embedded documents and regular expressions are easier to read on one line.
      - linters: [lll]
        source: "`[^`]{120,}`"
      # In tests, a parameter that always has the same value still documents the case.
      - linters: [unparam]
        path: _test\.go$|^(test|tools)/
      # Tests may ignore errors during cleanup, which comes after the assertions.
      - linters: [errcheck]
        path: _test\.go$|^(test|tools)/|/treetest/

formatters:
  enable:
    - gofmt
