// A compatibility entry point: the manifests of release 0.3.0 start the sidecar by this path. The
// operator itself does not load it.
await import('../../../platform/kubernetes/sidecar-process.ts');
