module kraftlog/tests/cluster

go 1.19

// The checker of linearizability. We did not write it, so it does not share our mistakes.
require github.com/anishathalye/porcupine v1.3.1
