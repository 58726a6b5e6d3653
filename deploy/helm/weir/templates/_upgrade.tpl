{{/*
What an upgrade decides by the running workload. With --reuse-values, a release of an earlier chart
lacks the keys rebuild and edit.
*/}}

{{/* The running workload as JSON. It is empty at an installation, and for helm template. */}}
{{- define "weir.running" -}}
{{- $kind := ternary "Deployment" "StatefulSet" (eq .Values.mode "deployment") }}
{{- lookup "apps/v1" $kind .Release.Namespace (include "weir.name" .) | toJson }}
{{- end }}

{{/* An annotation of the running workload, or nothing. The argument is (list $ KEY). */}}
{{- define "weir.recorded" -}}
{{ include "weir.running" (first .) | fromJson | dig "metadata" "annotations" (last .) "" }}
{{- end }}

{{- define "weir.rebuildID" -}}
{{ get (default dict .Values.rebuild) "id" }}
{{- end }}

{{/* "true" if rebuild.id is set, and the running workload has another one. */}}
{{- define "weir.rebuilds" -}}
{{- with include "weir.rebuildID" . }}{{ if ne . (include "weir.recorded" (list $ "weir/rebuild")) }}true{{ end }}{{ end }}
{{- end }}

{{/* Identifies the value edit, if that has flags. */}}
{{- define "weir.edit" -}}
{{- $edit := default dict .Values.edit }}
{{- with $edit.args }}{{ prepend . (default "" $edit.id) | join " " | trim }}{{ end }}
{{- end }}

{{/* edit.args as JSON. They are empty once an upgrade has deployed them, although --reuse-values keeps them. */}}
{{- define "weir.editArgs" -}}
{{- $edit := include "weir.edit" . }}
{{- if and $edit (ne $edit (include "weir.recorded" (list . "weir/edit"))) }}{{ toJson .Values.edit.args }}{{ else }}[]{{ end }}
{{- end }}

{{/* A digest of the job's name and store. With another one, the job would start without its state. */}}
{{- define "weir.identity" -}}
{{- $store := list (include "weir.storeURL" .) .Values.store.existingClaim (include "weir.setting" (list . "checkpoint.store")) }}
{{- list (include "weir.jobName" .) $store | toJson | sha256sum | trunc 16 }}
{{- end }}

{{/*
"true" if the workload of this same job has no ready pod. The check then has no running job to
protect, and after a failed installation it would have no checkpoint to read.
*/}}
{{- define "weir.isDown" -}}
{{- $ready := include "weir.running" . | fromJson | dig "status" "readyReplicas" 0 }}
{{- if and (not $ready) (eq (include "weir.identity" .) (include "weir.recorded" (list . "weir/identity"))) }}true{{ end }}
{{- end }}

{{/*
The number of pods. After kubectl scale, it stays as it is until the value replicas changes: Helm 4
may not change a field that another client has set, and Helm 3 would undo the scaling.
*/}}
{{- define "weir.replicas" -}}
{{- $replicas := int .Values.replicas }}
{{- with include "weir.running" . | fromJson }}
  {{- $before := include "weir.recorded" (list $ "weir/replicas") }}
  {{- /* Earlier charts did not record the value. Without the value expect, their pods show it. */}}
  {{- $shown := $replicas }}
  {{- range (first .spec.template.spec.containers).env }}
    {{- if and (eq .name "WEIR__CLUSTER__EXPECT") (not $.Values.expect) }}{{ $shown = .value }}{{ end }}
  {{- end }}
  {{- range .metadata.managedFields }}
    {{- if eq (get . "subresource") "scale" }}{{ $before = default $shown $before }}{{ end }}
  {{- end }}
  {{- if eq (int $before) $replicas }}{{ $replicas = int .spec.replicas }}{{ end }}
{{- end }}
{{- $replicas }}
{{- end }}
