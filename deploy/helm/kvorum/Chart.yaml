# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: kvorum
description: A replicated cache server that speaks the Redis protocol and keeps acknowledged writes
type: application
version: 0.9.0
appVersion: "0.9.0"
kubeVersion: ">=1.28.0-0"
