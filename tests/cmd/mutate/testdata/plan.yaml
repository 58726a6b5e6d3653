packages: [./tests/cmd/mutate/testdata/fee]
tests: [tests/cmd/mutate/testdata/fee/*_test.go]
planted:
  - name: no description
    file: tests/cmd/mutate/testdata/fee/fee.go
    after: string {
    insert: if mutant.On($ID) { return "" }
