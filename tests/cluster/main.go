// Judges a history of the example `cluster` with porcupine. Each key is a register with a read and a
// compare-and-set. engine/tests/cluster/processes/history.rs writes the file.
//
// It prints "linearizable" or "violation" at the start of its last line. Only the first has exit status 0.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeLimit = 5 * time.Minute

// A config that is not set has the value "".
type operation struct {
	Client   int
	Key      int
	Outcome  string
	Old      string
	New      string
	CallNs   int64 `json:"call_ns"`
	ReturnNs int64 `json:"return_ns"`
}

var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		switch op.Outcome {
		case "read":
			return state == op.Old, state
		case "refused":
			return state != op.Old, state
		case "done", "unknown":
			return state == op.Old, op.New
		}
		panic("unexpected outcome: " + op.Outcome)
	},
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("give the file of one history")
	}
	history := read(os.Args[1])

	for key, operations := range byKey(history) {
		switch porcupine.CheckOperationsTimeout(register, operations, timeLimit) {
		case porcupine.Ok:
		case porcupine.Illegal:
			fmt.Printf("violation: the %d operations of key %d are not linearizable\n", len(operations), key)
			os.Exit(1)
		default:
			log.Fatalf("no verdict on key %d after %v", key, timeLimit)
		}
	}
	fmt.Printf("linearizable: %d operations\n", len(history))
}

func read(file string) []operation {
	var history []operation
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &history)
	}
	if err != nil || len(history) == 0 {
		log.Fatalf("%s has no history: %v", file, err)
	}
	return history
}

// A write with an unknown outcome can take effect at any time after its call, or never. Each such choice
// would double the search. But the values are unique, a client learns the value of such a write only by a
// read, and the history ends with a read of each key. So the write has taken effect if, and only if, a read
// has its value. To leave out the others cannot hide a violation.
func byKey(history []operation) map[int][]porcupine.Operation {
	wasRead := map[string]bool{}
	for _, op := range history {
		if op.Outcome == "read" {
			wasRead[op.Old] = true
		}
	}

	keys := map[int][]porcupine.Operation{}
	for _, op := range history {
		if op.Outcome == "unknown" {
			if !wasRead[op.New] {
				continue
			}
			op.ReturnNs = math.MaxInt64
		}
		timed := porcupine.Operation{ClientId: op.Client, Input: op, Call: op.CallNs, Return: op.ReturnNs}
		keys[op.Key] = append(keys[op.Key], timed)
	}
	return keys
}
