#!/bin/sh
# shellcheck shell=sh
# kubectl holdfast: runs holdfast's CLI in the controller's pod of an installation. It needs only
# kubectl. To install it, save it as an executable file named kubectl-holdfast on your PATH.
set -eu

namespace=holdfast context='' kubeconfig='' input='' literal=''

# Takes kubectl's options out of the arguments, and keeps the others in their order.
remaining=$#
while [ "$remaining" -gt 0 ]; do
  word=$1
  shift
  remaining=$((remaining - 1))
  case $literal$word in
    -n | --namespace | --context | --kubeconfig)
      value=''
      if [ "$remaining" -gt 0 ]; then
        value=$1
        shift
        remaining=$((remaining - 1))
      fi
      ;;
    -n=* | --namespace=* | --context=* | --kubeconfig=*) value=${word#*=} ;;
    -n*) value=${word#-n} ;;
    *)
      [ "$word" != -- ] || literal=yes
      # Only this command reads a pipe. The others must not consume a calling script's input.
      [ "$word" != mysql ] || input=-i
      set -- "$@" "$word"
      continue
      ;;
  esac
  # With an empty value, kubectl would act on its default, which may be another installation.
  if [ -z "$value" ]; then
    echo "The option ${word%%=*} needs a value." >&2
    exit 2
  fi
  case $word in
    --context*) context=$value ;;
    --kubeconfig*) kubeconfig=$value ;;
    *) namespace=$value ;;
  esac
done

run() {
  kubectl ${context:+"--context=$context"} ${kubeconfig:+"--kubeconfig=$kubeconfig"} "--namespace=$namespace" "$@"
}

pods=$(run get pods --selector=app.kubernetes.io/name=holdfast-controller --field-selector=status.phase=Running \
  --output='go-template={{range .items}}{{if not .metadata.deletionTimestamp}}{{.metadata.name}} {{end}}{{end}}' </dev/null)
if [ -z "$pods" ]; then
  echo "No holdfast controller is running in the namespace $namespace. Name the namespace of your Helm release with -n, or check: kubectl -n $namespace get pods" >&2
  exit 3
fi

if [ -t 0 ] && [ -t 1 ]; then input=-it; fi
run exec ${input:+"$input"} "${pods%% *}" --container=controller -- holdfast "$@"
