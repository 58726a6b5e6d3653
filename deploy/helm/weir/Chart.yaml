apiVersion: v2
name: weir
description: One Weir stream processing job, as a single instance or a cluster
type: application
version: 1.0.0-rc.1
appVersion: "1.0.0-rc.1"
keywords: [kafka, stream-processing]
