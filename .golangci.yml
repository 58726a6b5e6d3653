# golangci-lint, run by `make lint`. Each exclusion says why.
version: "2"

run:
  # These tags only add tests, so lint reuses the packages that the tests have compiled.
  # `make lint` has a second run for the tags that change the program.
  build-tags: [integration, sdk, deploy, bench, flink]
  relative-path-mode: gomod # the second run reads a copy of this file

linters:
  default: none
  enable:
    - asasalint # a []any passed as one any
    - bidichk
    - bodyclose
    - copyloopvar
    - depguard
    - durationcheck
    - errcheck
    - errname
    - errorlint # %w, errors.Is: nothing may depend on an error's text
    - gochecknoinits
    - gocyclo
    - govet
    - ineffassign
    - intrange
    - makezero
    - misspell
    - nakedret
    - nilerr
    - noctx
    - nolintlint
    - predeclared
    - reassign
    - revive
    - rowserrcheck
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign

  settings:
    depguard:
      rules:
        # Who may import which package of the project, and where each driver lives, is a test: tests/offline/imports.
        gone:
          deny:
            - pkg: io/ioutil
              desc: use io and os
            - pkg: math/rand$
              desc: use math/rand/v2
            - pkg: log$
              desc: use log/slog
            - pkg: github.com/pkg/errors
              desc: use errors and fmt
    errcheck:
      exclude-functions:
        # What is shown to a person: where that fails, nobody is there to be told.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        # These never fail, or their failure shows in what follows.
        - (*strings.Builder).WriteString
        - (*bytes.Buffer).WriteString
        # They sweep up what is already of no use; what stays behind is swept at the next start.
        - os.Remove
        - os.RemoveAll
    gocyclo:
      min-complexity: 20
    govet:
      enable-all: true
      disable:
        - fieldalignment # fields are ordered by meaning; where size matters, a benchmark says so
        - shadow # `err` in an inner scope is the ordinary way
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      enable-all-rules: false
      rules:
        - name: atomic
        - name: blank-imports
        - name: context-as-argument
          arguments:
            - allow-types-before: "testing.TB,*testing.T,*testing.B"
        - name: context-keys-type
        - name: datarace
        - name: deep-exit
        - name: defer
          arguments: [[call-chain, loop, recover, immediate-recover, return]]
        - name: dot-imports
        - name: duplicated-imports
        - name: early-return
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
          arguments: [disableStutteringCheck] # barrier.Barrier is what it is
        - name: identical-branches
        - name: increment-decrement
        - name: indent-error-flow
        - name: modifies-parameter
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
        - name: use-any
        - name: var-declaration
        - name: waitgroup-by-value
    staticcheck:
      checks:
        - all
        - -ST1000 # package comments are revive's
        - -ST1020 # a comment may start with what the thing does
        - -ST1021
        - -ST1022
        - -QF1001 # the negation that reads best is not always De Morgan's
        - -QF1008 # naming an embedded field can be clearer than leaving it out

  exclusions:
    warn-unused: true
    rules:
      # A deferred Close ends a reading: who writes must Sync, and that is checked.
      - linters: [errcheck]
        source: "defer .*Close\\(\\)"
      # What a test prints or closes tells it nothing that it does not check anyway.
      - path: (_test\.go|^tests/)
        linters: [errcheck]
        source: "(Close|Flush)\\(\\)|Fprint"
      # A table or a script of steps reads better whole, and a helper may be called with one value only.
      - path: (_test\.go|^tests/|test/[a-z]+\.go$)
        linters: [gocyclo, unparam, noctx]
      # Stored state has values in S2, whose successor has another format. The sorter uses the same codec.
      - linters: [staticcheck]
        text: 'SA1019: .*compress/s2\.'
      # A proper name keeps its capital.
      - linters: [staticcheck]
        text: ST1005
        source: '"(Kafka|Raft|Pebble)'

formatters:
  enable:
    - gofmt
    - goimports
  settings:
    goimports:
      local-prefixes: [github.com/weirstream/weir]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
