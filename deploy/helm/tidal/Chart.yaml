apiVersion: v2
name: tidal
description: A quorum-replicated store for ranked feeds and search
type: application
version: 0.8.0
appVersion: "0.8.0"
kubeVersion: ">=1.30.0-0"
home: https://github.com/tidaldb/tidal
sources: [https://github.com/tidaldb/tidal]
annotations:
  artifacthub.io/license: Apache-2.0
