// Command porcupine gives a second verdict on the histories of the consistency checker.
// It reads a file with one JSON array of operations per line, and prints one JSON object for each.
package main

import (
	"encoding/json"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const never = math.MaxInt64

// operation mirrors Operation in history.ts. Values are positive, so 0 stands for null or absent.
type operation struct {
	Type, Outcome        string
	StartMs, EndMs       float64
	Key, Value, Expected int
	Matched              bool
	Hold                 *struct{ FromMs, UntilMs float64 }
	Steps                []struct {
		Key, Append int
		Read        []int
	}
}

func nanoseconds(ms float64) int64 { return int64(math.Round(ms * 1e6)) }

// timed lets an operation with an unknown outcome end after all others, where it has no visible effect.
func timed(op operation) porcupine.Operation {
	end := nanoseconds(op.EndMs)
	if op.Outcome == "unknown" {
		end = never
	}
	return porcupine.Operation{Input: op, Call: nanoseconds(op.StartMs), Return: end}
}

func check[Key comparable](model porcupine.Model, parts map[Key][]porcupine.Operation) porcupine.CheckResult {
	verdict := porcupine.Ok
	for _, part := range parts {
		switch porcupine.CheckOperationsTimeout(model, part, time.Minute) {
		case porcupine.Illegal:
			return porcupine.Illegal
		case porcupine.Unknown:
			verdict = porcupine.Unknown
		}
	}
	return verdict
}

func verdicts(history []operation) map[string]porcupine.CheckResult {
	registers := map[int][]porcupine.Operation{}
	lists := map[string][]porcupine.Operation{}
	locks := map[string][]porcupine.Operation{}
	for index, op := range history {
		switch {
		case op.Hold != nil:
			locks[op.Type] = append(locks[op.Type],
				porcupine.Operation{Input: handover{to: index + 1}, Call: nanoseconds(op.StartMs), Return: nanoseconds(op.Hold.FromMs)},
				porcupine.Operation{Input: handover{from: index + 1}, Call: nanoseconds(op.Hold.UntilMs), Return: never})
		case op.Outcome == "failed", op.Outcome == "unknown" && op.Type == "read":
		case op.Type == "lists":
			lists[op.Type] = append(lists[op.Type], timed(op))
		case op.Type == "read", op.Type == "write", op.Type == "update", op.Type == "delete":
			registers[op.Key] = append(registers[op.Key], timed(op))
		}
	}
	return map[string]porcupine.CheckResult{
		"registers": check(registerModel, registers),
		"lists":     check(listsModel, lists),
		"locks":     check(lockModel, locks),
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("Usage: porcupine HISTORIES.jsonl")
	}
	file, err := os.Open(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	for input := json.NewDecoder(file); input.More(); {
		var history []operation
		if err := input.Decode(&history); err != nil {
			log.Fatal(err)
		}
		if err := json.NewEncoder(os.Stdout).Encode(verdicts(history)); err != nil {
			log.Fatal(err)
		}
	}
}
