apiVersion: v2
name: kvorum
description: A distributed key-value store that is compatible with etcd
version: 0.5.0-dev
appVersion: 0.5.0-dev
kubeVersion: ">=1.27.0-0"
keywords: [etcd, key-value, database]
