{{/*
A Job that runs weir with the new image and pipeline before an upgrade. The argument is a dict with
root (the chart's context), role, args and timeoutSeconds.
*/}}
{{- define "weir.hook" -}}
{{- $hook := . }}
{{- with .root }}
{{- $name := print (include "weir.name" .) "-" $hook.role }}
# Helm runs hooks before it changes the release, so the Job needs its own copy of the pipeline.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "weir.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data: {{ include "weir.files" . }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{- include "weir.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # Status 1 may pass, as when a broker restarts. An invalid or incompatible pipeline is final.
  backoffLimit: 1
  podFailurePolicy:
    rules:
      - {action: FailJob, onExitCodes: {operator: In, values: [2, 3]}}
  activeDeadlineSeconds: {{ int $hook.timeoutSeconds }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      # The other name keeps the pod out of the Service and the PodDisruptionBudget.
      labels: {{ merge (dict "app.kubernetes.io/name" (print "weir-" $hook.role) "app.kubernetes.io/instance" .Release.Name) (default dict .Values.upgradeCheck.podLabels) (default dict .Values.podLabels) | toJson }}
      # A mesh proxy that is an ordinary container never exits, so the Job would never complete.
      {{- $nativeProxy := dict "sidecar.istio.io/nativeSidecar" "true" "config.alpha.linkerd.io/proxy-enable-native-sidecar" "true" "config.beta.linkerd.io/proxy-enable-native-sidecar" "true" }}
      annotations: {{ merge (dict) (default dict .Values.upgradeCheck.podAnnotations) $nativeProxy (default dict .Values.podAnnotations) | toJson }}
    spec:
      {{- include "weir.podSettings" . | nindent 6 }}
      restartPolicy: Never
      {{- if and (eq .Values.mode "single") (or .Values.store.existingClaim (not (include "weir.sharedStore" .))) }}
      # Two pods can share a ReadWriteOnce volume only on one node.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "weir.selector" . | nindent 18 }}
      {{- else if get (default dict .Values.affinity) "nodeAffinity" }}
      affinity: {{ pick .Values.affinity "nodeAffinity" | toJson }}
      {{- end }}
      containers:
        - {{ include "weir.container" . | indent 10 | trim }}
          args: {{ toJson $hook.args }}
      volumes:
        - {name: pipeline, configMap: {name: {{ $name }}}}
        {{- if include "weir.sharedStore" . }}
        - {name: data, emptyDir: {}}
        {{- else }}
        - {name: data, persistentVolumeClaim: {claimName: data-{{ include "weir.name" . }}-0}}
        {{- end }}
        {{- include "weir.volumes" . | nindent 8 }}
{{- end }}
{{- end }}
