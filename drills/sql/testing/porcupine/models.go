package main

import (
	"maps"
	"strconv"

	"github.com/anishathalye/porcupine"
)

var registerModel = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		switch op.Type {
		case "read":
			return state == op.Value, state
		case "write":
			return true, op.Value
		}
		// A delete is an update to 0.
		matches := state != 0 && (op.Expected == 0 || state == op.Expected)
		if matches {
			state = op.Value
		}
		return op.Outcome == "unknown" || op.Matched == matches, state
	},
}

// listsModel has all lists in one state, which makes linearizability the same as strict serializability.
var listsModel = porcupine.Model{
	Init:  func() any { return map[int]string{} },
	Equal: func(a, b any) bool { return maps.Equal(a.(map[int]string), b.(map[int]string)) },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		lists := maps.Clone(state.(map[int]string))
		for _, step := range op.Steps {
			if step.Append != 0 {
				lists[step.Key] += listText(step.Append)
			} else if lists[step.Key] != listText(step.Read...) {
				return op.Outcome == "unknown", state
			}
		}
		return true, lists
	},
}

func listText(values ...int) string {
	var text []byte
	for _, value := range values {
		text = append(strconv.AppendInt(text, int64(value), 10), ' ')
	}
	return string(text)
}

// handover changes the holder of a lock. 0 is nobody.
type handover struct{ from, to int }

var lockModel = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(holder, input, _ any) (bool, any) {
		change := input.(handover)
		return holder == change.from, change.to
	},
}
