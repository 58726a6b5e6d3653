apiVersion: v2
name: weir
description: One Weir stream processing job, as a single instance or a cluster
type: application
version: 0.1.0
keywords: [kafka, stream-processing]
