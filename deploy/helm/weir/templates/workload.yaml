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
  {{- with include "weir.rebuildID" . }}
  annotations: {weir/rebuild: {{ toJson . }}}
  {{- end }}
spec:
  replicas: {{ int .Values.replicas }}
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
      annotations: {{ merge (dict "checksum/pipeline" (include "weir.checksum" .)) (default dict .Values.podAnnotations) | toJson }}
    spec:
      {{- include "weir.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      {{- if and (ne .Values.mode "single") .Values.spread.topologyKeys }}
      topologySpreadConstraints:
        {{- range .Values.spread.topologyKeys }}
        - topologyKey: {{ toJson . }}
          maxSkew: 1
          whenUnsatisfiable: {{ $.Values.spread.whenUnsatisfiable }}
          labelSelector:
            matchLabels: {{- include "weir.selector" $ | nindent 14 }}
        {{- end }}
      {{- end }}
      containers:
        - {{ include "weir.container" . | indent 10 | trim }}
          args: {{ concat (list "run" "/etc/weir/pipeline.yaml") (default list .Values.args) | toJson }}
          ports:
            - {name: http, containerPort: 8470}
            {{- if ne .Values.mode "single" }}
            - {name: peers, containerPort: 8471}
            {{- end }}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
          # Every instance answers 503 briefly when the job starts a new attempt.
          readinessProbe:
            httpGet: {path: "/readyz{{ if ne (toString .Values.waitForViews) "false" }}?views=1{{ end }}", port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 5
      volumes:
        - {name: pipeline, configMap: {name: {{ include "weir.configMap" . }}}}
        {{- if $ephemeral }}
        - {name: data, emptyDir: {sizeLimit: {{ .Values.volume.size }}}}
        {{- end }}
        {{- include "weir.volumes" . | nindent 8 }}
