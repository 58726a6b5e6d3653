{{- include "weir.check" . }}
{{- $name := include "weir.name" . }}
{{- $ephemeral := eq .Values.mode "deployment" }}
{{- $scheme := include "weir.scheme" . | upper }}
apiVersion: apps/v1
kind: {{ ternary "Deployment" "StatefulSet" $ephemeral }}
metadata:
  name: {{ $name }}
  labels:
    {{- include "weir.labels" . | nindent 4 }}
    weir/mode: {{ .Values.mode }}
  annotations:
    weir/identity: "{{ include "weir.identity" . }}"
    weir/replicas: "{{ int .Values.replicas }}"
    {{- with include "weir.rebuildID" . }}
    weir/rebuild: {{ toJson . }}
    {{- end }}
    {{- with include "weir.edit" . }}
    weir/edit: {{ toJson . }}
    {{- end }}
spec:
  {{- if not .Values.autoscaled }}
  replicas: {{ include "weir.replicas" . }}
  {{- end }}
  selector:
    matchLabels: {{- include "weir.selector" . | nindent 6 }}
  {{- if $ephemeral }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  {{- else }}
  serviceName: {{ $name }}
  # No instance of a new cluster is ready before all have started.
  podManagementPolicy: Parallel
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.volume.size }}}}
        {{- with .Values.volume.storageClass }}
        storageClassName: {{ toJson . }}
        {{- end }}
  {{- end }}
  template:
    metadata:
      labels: {{ merge (include "weir.selector" . | fromYaml) (default dict .Values.podLabels) | toJson }}
      annotations: {{ merge (dict "checksum/pipeline" (include "weir.checksum" .)) (include "weir.fileAnnotations" . | fromJson) (default dict .Values.podAnnotations) | toJson }}
    spec:
      {{- include "weir.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- include "weir.spread" . | nindent 6 }}
      {{- if and .Values.sql (ne (toString .Values.createTopics) "false") }}
      initContainers:
        - name: topics
          {{- include "weir.container" . | nindent 10 }}
          args: [topics, create, /etc/weir/pipeline.yaml]
      {{- end }}
      containers:
        - name: weir
          {{- include "weir.container" . | nindent 10 }}
          args: {{ concat (list "run" "/etc/weir/pipeline.yaml") (default list .Values.args) (include "weir.editArgs" . | fromJsonArray) | toJson }}
          ports:
            - {name: http, containerPort: 8470}
            {{- if ne .Values.mode "single" }}
            - {name: peers, containerPort: 8471}
            {{- end }}
          # Readiness has two uses. A roll needs a new pod that has joined the running job. The Service
          # for views needs each pod that can answer, even while Kafka is down. So the job is checked
          # only until the first success, and without a limit: a restart cures none of its causes.
          startupProbe:
            httpGet: {path: "/readyz{{ if ne (toString .Values.waitForViews) "false" }}?views=1{{ end }}", port: http, scheme: {{ $scheme }}}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 2147483647
          readinessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
          {{- if ne .Values.mode "single" }}
          # The pod leaves the job at once, and answers readers until each node has removed it from the Service.
          lifecycle:
            preStop:
              exec: {command: [/weir, handover, /etc/weir/pipeline.yaml, --address, "127.0.0.1:8470", --linger, 5s]}
          {{- end }}
      volumes:
        {{- include "weir.filesVolume" (list . (include "weir.configMap" .)) | nindent 8 }}
        {{- if $ephemeral }}
        - {name: data, emptyDir: {sizeLimit: {{ .Values.volume.size }}}}
        {{- end }}
        {{- include "weir.volumes" . | nindent 8 }}
