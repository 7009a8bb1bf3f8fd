# Six workers in three zones, for the drill zone-kill. The ports are those of kind-config.yaml.
# holdfast/worker only makes the entries differ: the test cluster takes equal ones for one node.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
  - role: control-plane
  - role: worker
    labels: { topology.kubernetes.io/zone: zone-a, holdfast/edge: "yes", holdfast/worker: "1" }
    extraPortMappings:
      - { containerPort: 30080, hostPort: 8000, listenAddress: 127.0.0.1 }
  - role: worker
    labels: { topology.kubernetes.io/zone: zone-b, holdfast/edge: "yes", holdfast/worker: "2" }
    extraPortMappings:
      - { containerPort: 30080, hostPort: 8001, listenAddress: 127.0.0.1 }
  - role: worker
    labels: { topology.kubernetes.io/zone: zone-c, holdfast/worker: "3" }
  - role: worker
    labels: { topology.kubernetes.io/zone: zone-a, holdfast/worker: "4" }
  - role: worker
    labels: { topology.kubernetes.io/zone: zone-b, holdfast/worker: "5" }
  - role: worker
    labels: { topology.kubernetes.io/zone: zone-c, holdfast/worker: "6" }
