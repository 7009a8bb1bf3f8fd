#!/usr/bin/env bash
# shellcheck shell=bash
# package-chart.sh IMAGE DIRECTORY: writes the files of a release for Kubernetes. Needs Helm.
#   holdfast-chart-VERSION.tgz       the chart, with IMAGE as the default of images.holdfast
#   holdfast-controller-VERSION.yaml the CRD and the controller for the namespace holdfast, for kubectl
#   kubectl-holdfast                 the kubectl plugin
set -euo pipefail
if [[ $# != 2 || ! $1 =~ ^[a-z0-9][A-Za-z0-9._/:@-]*$ ]]; then
  echo "Usage: $0 IMAGE DIRECTORY, such as: $0 registry.example.com/holdfast:1.0.0 out" >&2
  exit 2
fi
image=$1 out=$2
source=$(dirname "${BASH_SOURCE[0]}")/helm
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cp -R "$source" "$work/holdfast"
sed "s|^\(  holdfast/image:\).*|\1 $image|" "$source/Chart.yaml" >"$work/holdfast/Chart.yaml"
version=$(sed -n 's/^version: //p' "$source/Chart.yaml")
helm package "$work/holdfast" --destination "$work" >/dev/null

mkdir -p "$out"
# The npm package is called holdfast-VERSION.tgz.
chart=$out/holdfast-chart-$version.tgz rendered=$out/holdfast-controller-$version.yaml
mv "$work/holdfast-$version.tgz" "$chart"
# Without the Namespace, which `kubectl delete -f` would delete with all data. Without the Holdfast
# resource, which kubectl cannot create together with its CRD.
{
  cat "$source/crds/holdfast.yaml"
  helm template holdfast "$chart" --namespace holdfast --show-only templates/controller.yaml
} >"$rendered"
install -m 755 "$source/../kubectl-holdfast.sh" "$out/kubectl-holdfast"
printf '%s\n' "$chart" "$rendered" "$out/kubectl-holdfast"
