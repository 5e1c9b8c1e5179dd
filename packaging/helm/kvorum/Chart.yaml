apiVersion: v2
name: kvorum
description: A distributed key-value store that is compatible with etcd
version: 2.0.0
appVersion: 2.0.0
kubeVersion: ">=1.27.0-0"
keywords: [etcd, key-value, database]
