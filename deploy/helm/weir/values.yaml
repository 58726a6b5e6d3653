# See docs/operate/kubernetes.md. values.schema.json refuses unknown keys.

# The image with its tag or digest. Required.
image: ""
imagePullPolicy: IfNotPresent
# Each entry is {name: SECRET}.
imagePullSecrets: []

# The text of a SQL script: --set-file sql=job.sql. Unless the script or the pipeline says otherwise,
# the job has the name of the release, and each instance of a cluster runs one subtask.
sql: ""
# With sql, each pod first runs weir topics create, which creates the missing topics.
createTopics: true
# HOST:PORT of the brokers, with commas in between or as a list. It overrides kafka.brokers.
brokers: ""
# Sets kafka.client_rack to each pod's label topology.kubernetes.io/zone, which Kubernetes 1.35 and
# later copy from the node. A pod without that label keeps the pipeline's setting.
zoneAsRack: false

# The text of a pipeline file: --set-file pipeline=pipeline.yaml. Required without sql. With sql, it
# holds further settings, and needs the lines "version: 1" and "sql: job.sql".
pipeline: ""
# Text files beside the pipeline, by name: --set-file 'files.order\.avsc=order.avsc'.
files: {}
# Further flags of weir run, such as --from-savepoint=NAME. The check of an upgrade does not get them.
args: []
# The flags that a refusal has printed, such as --drop-state=totals@5f0c21ab. The check
# and the pods get them only in the upgrade that changes id or args.
edit:
  id: ""
  args: []

# single:      one instance with a volume.
# statefulset: a cluster of at least three instances, each with a volume.
# deployment:  a cluster of ephemeral instances, which can be scaled freely.
mode: single
# After kubectl scale, upgrades keep the number of pods until this value changes.
replicas: 1
# Leaves the number of pods to an autoscaler. It needs the mode deployment, and expect. The
# autoscaler's minimum should be more than half of expect.
autoscaled: false
# cluster.expect in the mode deployment; 0 means replicas, so that scaling rolls all pods.
# Pods beyond expect times parallelism are spares.
expect: 0

# The checkpoint store. Either key overrides checkpoint.store of the pipeline.
# With sql, the default is kafka://JOB-weir-checkpoints.
store:
  # kafka://TOPIC, or a bucket: s3://, gs://, abfss:// or wasbs://. With a topic, upgradeCheck fails
  # while Kafka is down.
  url: ""
  # A PersistentVolumeClaim. A cluster needs the access mode ReadWriteMany.
  existingClaim: ""

# Each pod's volume for working state. In the mode deployment, size limits an emptyDir.
volume:
  size: 10Gi
  storageClass: ""

# A Secret with tls.crt, tls.key and ca.crt for the connections between instances. If it is empty,
# the chart generates a certificate that is valid for ten years, and keeps it across upgrades.
peerTLSSecret: ""

# As in a container. Refer to a variable in the pipeline with ${NAME}.
env: []
envFrom: []
# Names of Secrets. Each key becomes the file /etc/weir-secrets/SECRET/KEY.
secretFiles: []
# An existing ServiceAccount, for example one with a cloud role for a bucket or MSK.
serviceAccountName: ""

# memory.limit defaults to 90% of the memory limit.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# The chart sets shutdown_timeout to ten seconds less. A stopping pod works on while the others download
# its state, and 40 allows them 12 s. For a longer download, set 35 + 1.25 times its seconds: 160 for
# 10 GB a pod at 100 MB/s. A job that calls a service or a database needs 13 s more.
# See docs/operate/moves.md.
terminationGracePeriodSeconds: 40

# A new pod is ready only after it has loaded the declared views, so a roll keeps them readable.
waitForViews: true

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# The pods of a cluster are spread over the values of these node labels. With DoNotSchedule, they run
# only on nodes that have all the labels.
spread:
  topologyKeys: [kubernetes.io/hostname, topology.kubernetes.io/zone]
  whenUnsatisfiable: ScheduleAnyway

# Lets a node drain evict one instance of a cluster at a time.
podDisruptionBudget:
  enabled: true

# Before an upgrade, a Job runs weir plan --against checkpoint with the new image and pipeline.
upgradeCheck:
  enabled: true
  timeoutSeconds: 240
  # For the Job's pod only. They override podLabels, podAnnotations, and the annotations with which
  # the chart asks Istio and Linkerd for a native sidecar.
  podLabels: {}
  podAnnotations: {}

# An upgrade with a new id runs weir rebuild as a Job, in place of the check. That Job has the labels
# and annotations of upgradeCheck, and keeps the whole state in an emptyDir.
rebuild:
  id: ""
  # Further flags of weir rebuild, such as --accept=timing.
  args: []
  # The time allowed for the replay. Give helm upgrade a longer --timeout.
  timeoutSeconds: 3600

# CronJobs that run weir verify. Their pods have the labels and annotations of upgradeCheck. A Job
# fails if rows differ, even in doubt, or if damage is known. weir status shows the last outcome.
verify:
  # For the whole check, such as "0 3 * * *". It replays the input, and keeps the state in an emptyDir.
  schedule: ""
  # For the check of the database tables alone, which needs no replay.
  tablesSchedule: ""
  # Further flags of weir verify, such as --ignore-foreign or --allow-doubt=TOPIC.
  args: []
  timeoutSeconds: 3600

# These two need the Prometheus operator. labels must match the selectors of your Prometheus.
serviceMonitor:
  enabled: false
  labels: {}
  interval: 15s
  # For a pipeline with http.tls.
  tlsConfig: {}
prometheusRule:
  enabled: false
  labels: {}
