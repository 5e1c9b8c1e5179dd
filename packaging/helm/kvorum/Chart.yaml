apiVersion: v2
name: kvorum
description: A key-value store that speaks etcd's protocols, and runs itself
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.27.0-0"
keywords: [etcd, key-value, database]
