# Generated from packaging/helm-generator/ by npm run docs.
apiVersion: v2
name: holdfast
description: "High availability for MySQL: automatic failover without data loss,
  on Kubernetes or one machine"
keywords:
  - mysql
  - high-availability
  - failover
  - replication
  - kubernetes
  - operator
  - cdk8s
version: 0.7.0
appVersion: 0.7.0
annotations:
  holdfast/image: holdfast:dev
